// Keeps a keyboard user's place when the control that has the focus disappears.

export function keepFocus() {
  /** @type {Element[]} the control that had the focus last, and its ancestors */
  let path = [];
  addEventListener('focusin', (e) => { path = e.composedPath().filter((node) => node instanceof Element); });
  new MutationObserver(() => {
    if (document.activeElement !== document.body || path[0]?.isConnected !== false) return;
    const around = path.find((element) => element.isConnected && element.matches('.card, main'));
    path = [];
    if (!(around instanceof HTMLElement)) return;
    around.tabIndex = -1;
    (around.querySelector('textarea') ?? around).focus({ preventScroll: true });
  }).observe(document.body, { childList: true, subtree: true });
}
