import { useLayoutEffect, useState } from 'preact/hooks';

/** Link within the page: `linkTo('held', 'lock', 'deploy')` is `#/held/lock/deploy`. */
export function linkTo(...parts: readonly (string | undefined)[]): string {
  const present = parts.filter((part) => part !== undefined);
  return `#/${present.map(encodeURIComponent).join('/')}`;
}

/** Returns the parts of the address, and renders the component again when it changes. */
export function useRoute(): readonly string[] {
  const [route, setRoute] = useState(routeNow);
  useLayoutEffect(() => {
    const follow = () => setRoute(routeNow());
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  return route;
}

/** Follows a link at once. The browser's own event would come after keys that are already waiting. */
export function pushRoute(link: string): void {
  location.hash = link;
  dispatchEvent(new Event('hashchange'));
}

/** Changes the address without a new history entry, so it can follow each keystroke. */
export function replaceRoute(link: string): void {
  history.replaceState(null, '', link);
  dispatchEvent(new Event('hashchange'));
}

function routeNow(): readonly string[] {
  try {
    return location.hash.slice(2).split('/').map(decodeURIComponent);
  } catch {
    // Invalid escape in an address typed by hand, such as `#/find/50%`.
    return [''];
  }
}
