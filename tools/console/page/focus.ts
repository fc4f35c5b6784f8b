import type { RefObject } from 'preact';
import { useEffect } from 'preact/hooks';

/**
 * Keeps the keyboard's place when the focused element inside `container` is removed, as a released
 * claim is. The browser would move the focus to the page, so that a user has to find the place again.
 *
 * The focus goes to what stands there now, or to an element inside it with `data-takes-focus`.
 */
export function useFocusKeeper(container: RefObject<HTMLElement | null>): void {
  useEffect(() => {
    /** The focused element and its ancestors, which can't be looked up after a removal. */
    let path: readonly EventTarget[] = [];
    const follow = (event: FocusEvent) => {
      path = event.composedPath();
    };
    const observer = new MutationObserver((records) => {
      if (document.activeElement !== document.body) return;
      const removal = records.findLast(
        ({ target, removedNodes }) =>
          target.isConnected && [...removedNodes].some((node) => path.includes(node)),
      );
      if (removal !== undefined) moveFocus(findSuccessor(removal));
    });
    observer.observe(container.current as HTMLElement, { childList: true, subtree: true });
    addEventListener('focusin', follow);
    return () => {
      observer.disconnect();
      removeEventListener('focusin', follow);
    };
  }, []);
}

/** Returns the element in the place of a removed one, or else the one before it, or their parent. */
function findSuccessor({ target, previousSibling }: MutationRecord): HTMLElement {
  const siblings = [...target.childNodes];
  const place = siblings.indexOf(previousSibling as ChildNode) + 1;
  const nearest = [...siblings.slice(place), ...siblings.slice(0, place).reverse(), target];
  return nearest.find(
    (node) => node instanceof HTMLElement && node.checkVisibility(),
  ) as HTMLElement;
}

function moveFocus(place: HTMLElement): void {
  const element = place.querySelector<HTMLElement>('[data-takes-focus]') ?? place;
  // The property reads -1 for an element that can't have the focus, and the attribute allows it.
  if (element.tabIndex < 0) element.setAttribute('tabindex', '-1');
  element.focus({ preventScroll: true });
}
