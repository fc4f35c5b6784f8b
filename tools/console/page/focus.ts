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
      const successor = removal && findSuccessor(removal.target, removal.previousSibling);
      if (successor !== undefined) moveFocus(successor);
    });
    observer.observe(container.current as HTMLElement, { childList: true, subtree: true });
    addEventListener('focusin', follow);
    return () => {
      observer.disconnect();
      removeEventListener('focusin', follow);
    };
  }, []);
}

/**
 * Returns the visible element in the place of a removed one, or else one before it, or their parent.
 * A parent can be hidden once it is empty, so the search then goes on around that parent.
 */
function findSuccessor(parent: Node, previousSibling: Node | null): HTMLElement | undefined {
  const siblings: readonly Node[] = [...parent.childNodes];
  const place = siblings.indexOf(previousSibling as Node) + 1;
  const nearest = [...siblings.slice(place), ...siblings.slice(0, place).reverse(), parent];
  const visible = nearest.find(isVisible);
  if (visible !== undefined || parent.parentNode === null) return visible;
  return findSuccessor(parent.parentNode, parent);
}

function isVisible(node: Node): node is HTMLElement {
  return node instanceof HTMLElement && node.checkVisibility();
}

function moveFocus(place: HTMLElement): void {
  const element = place.querySelector<HTMLElement>('[data-takes-focus]') ?? place;
  // The property reads -1 for an element that can't have the focus, and the attribute allows it.
  if (element.tabIndex < 0) element.setAttribute('tabindex', '-1');
  element.focus({ preventScroll: true });
}
