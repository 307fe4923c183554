import type { ComponentProps } from 'preact'
import { isReadOnly } from './request.ts'

/**
 * A button for an action that needs write access. It is disabled if the page is signed in with a read-only token. A
 * double click, or a key that is held down, counts as one click.
 *
 * @param isBusy - Ignores clicks. Unlike a disabled button, a busy one keeps the focus.
 */
export function WriteButton({ isBusy = false, onClick, ...props }: ComponentProps<'button'> & { isBusy?: boolean }) {
  const denied = { disabled: true, title: 'You are signed in with a read-only token.' }
  return (
    <button
      {...props}
      {...(isReadOnly.value && denied)}
      aria-disabled={isBusy || undefined}
      onClick={(event) => (isBusy || event.detail > 1 ? event.preventDefault() : onClick?.(event))}
      onKeyDown={(event) => event.repeat && event.key === 'Enter' && event.preventDefault()}
    />
  )
}
