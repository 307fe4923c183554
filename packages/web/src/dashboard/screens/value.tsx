import type { Preview } from 'hearsay-agent'
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { bytes } from '../../views/format.ts'
import { Empty, Field } from '../../views/parts.tsx'
import { Confirm } from './confirm.tsx'
import { WriteButton } from '../write-button.tsx'

/** Returns the start of a value as text. Binary values become pairs of hexadecimal digits. */
export function previewText({ text, isBinary, isTruncated }: Preview): string {
  return (isBinary ? text.replace(/..(?!$)/g, '$& ') : text) + (isTruncated ? '…' : '')
}

/** Shows a value, with its size. */
export function Value({ label, value }: { readonly label: string; readonly value: Preview }) {
  const notes = [
    bytes(value.bytes),
    value.isBinary ? 'binary, shown in hexadecimal' : 'text',
    value.isTruncated && 'only the first 64 KiB',
  ]
  return (
    <figure class="stack value">
      <figcaption class="note">
        {label}: {notes.filter(Boolean).join(', ')}
      </figcaption>
      {value.bytes > 0 && (
        <pre tabIndex={0} role="group" aria-label={label}>
          {previewText(value)}
        </pre>
      )}
    </figure>
  )
}

/** The actions that change a key. They apply to the displayed version of the key. */
export interface KeyActions {
  /** The warning in the confirmation dialog. It describes the consequences of a write or a deletion. */
  readonly warning: string
  save(text: string): Promise<unknown>
  remove(): Promise<unknown>
}

interface EditorProps {
  readonly name: string
  /** The key's current value, or undefined if the key does not exist. */
  readonly value: Preview | undefined
  readonly actions: KeyActions
  readonly onChange: () => void
  /** The content to show while the key is not being edited. */
  readonly children: ComponentChildren
}

/** Edits, creates or deletes a key. Saving checks that the key has not changed since the edit began. */
export function KeyEditor({ name, value, actions, onChange, children }: EditorProps) {
  const [edit, setEdit] = useState<{ text: string; actions: KeyActions } | undefined>(undefined)
  const [shown, setShown] = useState(actions)
  const stopEditing = (): void => {
    setEdit(undefined)
    onChange()
  }
  if (edit !== undefined)
    return (
      <>
        <Field label="New value">
          <textarea
            rows={10}
            value={edit.text}
            spellcheck={false}
            onInput={({ currentTarget }) => setEdit({ ...edit, text: currentTarget.value })}
          />
        </Field>
        <div class="row">
          <Confirm
            label="Save"
            class="primary"
            question={`Write ${name}?`}
            action={() => edit.actions.save(edit.text).then(stopEditing)}
          >
            {edit.actions.warning}
          </Confirm>
          <button onClick={stopEditing}>Discard changes</button>
        </div>
      </>
    )
  const start = (): void => setEdit({ text: value?.text ?? '', actions })
  if (value === undefined)
    return (
      <Empty title="This key does not exist.">
        <WriteButton class="primary" onClick={start}>
          Create
        </WriteButton>
      </Empty>
    )
  // A text area would turn carriage returns into line feeds.
  const isEditable = !value.isBinary && !value.isTruncated && !value.text.includes('\r')
  return (
    <>
      {children}
      <div class="row">
        <WriteButton disabled={!isEditable} onClick={start}>
          Edit
        </WriteButton>
        <Confirm
          label="Delete"
          class="danger"
          question={`Delete ${name}?`}
          onOpen={() => setShown(actions)}
          action={() => shown.remove().then(stopEditing)}
        >
          {shown.warning} This cannot be undone.
        </Confirm>
        {!isEditable && <span class="note">Change this value with the command line, which keeps every byte.</span>}
      </div>
    </>
  )
}
