import type { ComponentProps } from 'preact'
import { isReadOnly } from './request.ts'

/** A button for a request that a read-only token does not allow. */
export function WriteButton(props: ComponentProps<'button'>) {
  const denied = { disabled: true, title: 'You are signed in with a read-only token.' }
  return <button {...props} {...(isReadOnly.value && denied)} />
}
