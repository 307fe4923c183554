/**
 * Keeps the keyboard's focus nearby when the focused element disappears or is disabled. A browser would move the focus
 * to the start of the page. The focus goes to the nearest ancestor that remains or, within a card, to the control in
 * that ancestor that has the attribute `data-focus`.
 */
export function keepFocus(): void {
  let ancestors: HTMLElement[] = []
  addEventListener('focusin', (event) => {
    ancestors = event.composedPath().filter((target) => target instanceof HTMLElement)
  })
  const restore = (): void => {
    const [focused, ...rest] = ancestors
    if (focused === undefined || (focused.isConnected && !focused.matches(':disabled'))) return
    if (document.activeElement !== document.body && document.activeElement !== focused) return
    const near = rest.find((element) => element.isConnected && element.matches('main, main *'))
    const control = near?.closest('.card') && near.querySelector<HTMLElement>('[data-focus]:enabled')
    if (control) return control.focus()
    if (near?.hasAttribute('tabindex') === false) near.tabIndex = -1
    near?.focus({ preventScroll: true })
  }
  new MutationObserver(restore).observe(document.body, {
    subtree: true,
    childList: true,
    attributeFilter: ['disabled'],
  })
}
