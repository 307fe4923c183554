import { useRef, useState } from 'preact/hooks'
import { Details } from '../views/parts.tsx'
import { linkTo } from './address.ts'
import { frame, playing, run, snapshot } from './state.ts'
import { virtualTime } from './transport.tsx'

const CONFIRMATION_MS = 2000

/** Two buttons: one copies a link to the run, and the other exports the run. */
export function Share() {
  const dialog = useRef<HTMLDialogElement>(null)
  const [isOpen, setOpen] = useState(false)
  const [isCopied, setCopied] = useState(false)
  const confirmation = useRef<ReturnType<typeof setTimeout>>(undefined)
  const open = (): void => {
    playing.value = false
    setOpen(true)
    dialog.current?.showModal()
  }
  const copy = async (): Promise<void> => {
    await navigator.clipboard.writeText(linkTo(run.peek(), frame.peek()?.nowMs ?? 0))
    setCopied(true)
    clearTimeout(confirmation.current)
    confirmation.current = setTimeout(() => setCopied(false), CONFIRMATION_MS)
  }
  // Without access to the clipboard, the dialog shows the link.
  return (
    <>
      <button aria-live="polite" onClick={() => void copy().catch(open)}>
        {isCopied ? 'Link copied' : 'Copy link'}
      </button>
      <button onClick={open}>Export</button>
      <dialog ref={dialog} aria-label="Export this run" onClose={() => setOpen(false)}>
        {isOpen && <Export onClose={() => dialog.current?.close()} />}
      </dialog>
    </>
  )
}

function Export({ onClose }: { readonly onClose: () => void }) {
  const { nowMs = 0, traceHash } = snapshot.value ?? {}
  const file = `${run.value.protocol}-${run.value.seed}.json`
  const scenario = { ...run.value, durationMs: nowMs, actions: run.value.actions.filter(({ at }) => at <= nowMs) }
  const contents = `data:application/json,${encodeURIComponent(`${JSON.stringify(scenario, null, 2)}\n`)}`
  return (
    <div class="stack">
      <h2>Export this run</h2>
      <p>
        Download the scenario and run it in Node.js. The command prints the same trace hash, because it runs the same
        events.
      </p>
      <pre>npx hearsay-lab sim run {file}</pre>
      <Details items={{ 'Virtual time': virtualTime(nowMs), 'Trace hash': traceHash && <code>{traceHash}</code> }} />
      <label class="field">
        <span>Link to this moment</span>
        <input readOnly value={linkTo(run.value, nowMs)} onFocus={({ currentTarget }) => currentTarget.select()} />
      </label>
      <div class="row">
        <a class="button primary" href={contents} download={file} ref={focus}>
          Download {file}
        </a>
        <button onClick={onClose}>Close</button>
      </div>
    </div>
  )
}

function focus(element: HTMLElement | null): void {
  element?.focus()
}
