import type { ComponentChildren } from 'preact'
import { useRef, useState } from 'preact/hooks'
import type { ApiError } from '../api.ts'
import { Problem } from './loaded.tsx'
import { WriteButton } from '../write-button.tsx'

interface ConfirmProps {
  /** The label for two buttons: the one that opens the dialog, and the one that confirms. */
  readonly label: string
  readonly question: string
  /** The dialog's explanation of what the action will do. */
  readonly children: ComponentChildren
  readonly action: () => Promise<unknown>
  readonly onOpen?: () => void
  readonly class?: 'primary' | 'danger'
  readonly disabled?: boolean
}

/**
 * A button that asks for confirmation and then runs an action. If the action fails, the dialog stays open and shows the
 * error.
 */
export function Confirm({ label, question, children, action, onOpen, ...button }: ConfirmProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  const [state, setState] = useState<{ isBusy?: boolean; error?: ApiError }>({})
  const open = (): void => {
    onOpen?.()
    dialog.current?.showModal()
  }
  const run = (): void => {
    setState({ isBusy: true })
    action().then(
      () => dialog.current?.close(),
      (error: ApiError) => setState({ error }),
    )
  }
  return (
    <>
      <WriteButton type="button" {...button} onClick={open}>
        {label}
      </WriteButton>
      <dialog ref={dialog} aria-label={question} onClose={() => setState({})}>
        <div class="stack">
          <h2>{question}</h2>
          <p>{children}</p>
          {state.error && (
            <Problem error={state.error}>
              {(state.error.status === 0 || state.error.status >= 500) && 'The change may or may not have been made.'}
            </Problem>
          )}
          <div class="row">
            <button type="button" onClick={() => dialog.current?.close()}>
              Cancel
            </button>
            <WriteButton type="button" class="primary" isBusy={state.isBusy === true} onClick={run}>
              {label}
            </WriteButton>
          </div>
        </div>
      </dialog>
    </>
  )
}
