import type { CodecName } from 'hearsay'
import type { Preview } from 'hearsay-agent'
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { Banner, Empty, Field } from '../../views/parts.tsx'
import { ApiError, type Poll } from '../api.ts'
import { type Draft, useDraft } from '../drafts.ts'
import { WriteButton } from '../write-button.tsx'
import { Confirm } from './confirm.tsx'
import { codecHint } from './value.tsx'

/** A key as one response describes it, with the actions that change this version of the key. */
export interface KeyVersion {
  /** Changes whenever the key is written. */
  readonly id: string
  /** The key's values. There are none if it does not exist, and several after concurrent writes. */
  readonly values: readonly Preview[]
  /** The consequences of a write or a deletion, for the confirmation dialog. */
  readonly warning: string
  save(text: string, codec: CodecName | undefined): Promise<unknown>
  remove(): Promise<unknown>
}

interface EditorProps<T> {
  /** Identifies the store of the key. */
  readonly scope: string
  readonly name: string
  readonly poll: Poll<T>
  readonly describe: (response: T) => KeyVersion
  /** The application's codec when it was last polled. */
  readonly codec?: CodecName | undefined
  /** Asks for the codec again. `known` applies if no application answers. */
  readonly readCodec?: (known: CodecName | undefined) => Promise<CodecName | undefined>
  readonly onChange: () => void
  /** Shows the current value. */
  readonly children: ComponentChildren
}

interface Edit extends Draft {
  /** The version that the user started with. */
  readonly base: string
  /** The codec of that version. It still applies if the application has stopped since. */
  readonly codec: CodecName | undefined
  /** Whether the value's lines end with CRLF. A text area has only line feeds. */
  readonly isCrlf: boolean
}

/** Edits, creates or deletes a key. It reads the key again first, and replaces only a value that the user has seen. */
export function KeyEditor<T>({ scope, name, poll, describe, codec, readCodec, onChange, children }: EditorProps<T>) {
  const current = describe(poll.data as T)
  const [value] = current.values
  const [edit, setEdit] = useDraft<Edit>(scope, name)
  /** The version that was on the screen when the dialog opened. */
  const [seen, setSeen] = useState(current)
  /** While it is true, a new version can be the user's own. */
  const [isSaving, setSaving] = useState(false)

  /** Runs an action if the key still has the version that the user has seen, and returns whether it did. */
  const change = async (action: (latest: KeyVersion) => Promise<unknown> | undefined): Promise<boolean> => {
    const latest = describe(await poll.read())
    try {
      if (latest.id !== seen.id) return false
      await action(latest)
      return true
    } catch (error) {
      if ((error as ApiError).code === 'ERR_CONFLICT') return false
      throw error
    } finally {
      onChange()
      await poll.read().catch(() => {}) // the poll shows its own error
    }
  }
  const save = async ({ text, isCrlf, ...draft }: Edit): Promise<void> => {
    setSaving(true)
    const payload = isCrlf ? text.replaceAll('\n', '\r\n') : text
    const format = await readCodec?.(codec ?? draft.codec)
    const isSame = ({ id, values }: KeyVersion): boolean =>
      id === draft.base && values.length === 1 && text === draft.original
    if (await change((latest) => (isSame(latest) ? undefined : latest.save(payload, format)))) setEdit(undefined)
  }
  const remove = async (): Promise<void> => {
    if (!(await change((latest) => latest.remove())))
      throw new ApiError(409, 'ERR_CONFLICT', 'Another client has just changed this key. Cancel to see its new value.')
  }
  const start = (): void => {
    const text = value?.text.replaceAll('\r\n', '\n') ?? ''
    setEdit({ text, original: text, base: current.id, codec, isCrlf: value?.text.includes('\r\n') ?? false })
  }

  if (edit !== undefined)
    return (
      <>
        {(isSaving ? seen : current).id !== edit.base && (
          <>
            <Banner tone="warn" title="Your text is not saved yet.">
              {value === undefined
                ? 'This key has been deleted, or has expired, since you began. Save to create it again.'
                : 'Another client has changed this key since you began. Compare the two values, and save to replace theirs.'}
            </Banner>
            {value !== undefined && children}
          </>
        )}
        <Field label="New value" hint={codecHint(codec ?? edit.codec)}>
          <textarea
            data-focus
            rows={10}
            value={edit.text}
            spellcheck={false}
            onInput={({ currentTarget }) => setEdit({ ...edit, text: currentTarget.value })}
          />
        </Field>
        <div key="editing" class="row">
          <Confirm
            label="Save"
            class="primary"
            question={`Write ${name}?`}
            onOpen={() => setSeen(current)}
            action={() => save(edit).finally(() => setSaving(false))}
          >
            {seen.id !== edit.base && 'This replaces the other client’s change. '}
            {seen.warning}
          </Confirm>
          <button onClick={() => setEdit(undefined)}>Discard changes</button>
        </div>
      </>
    )
  if (value === undefined)
    return (
      <Empty title="This key does not exist.">
        <WriteButton data-focus class="primary" onClick={start}>
          Create
        </WriteButton>
      </Empty>
    )
  const obstacle = whyNotEditable(value, codec)
  return (
    <>
      {children}
      <div key="viewing" class="row">
        <WriteButton data-focus disabled={obstacle !== undefined} onClick={start}>
          Edit
        </WriteButton>
        <Confirm
          label="Delete"
          class="danger"
          question={`Delete ${name}?`}
          onOpen={() => setSeen(current)}
          action={remove}
        >
          {seen.warning} This cannot be undone.
        </Confirm>
        {obstacle !== undefined && <span class="note">Editing would damage this value, because {obstacle}.</span>}
      </div>
    </>
  )
}

/** Returns why a value would not have the same bytes after a trip through a text area. */
function whyNotEditable({ text, isBinary, isTruncated, notation }: Preview, codec?: CodecName): string | undefined {
  if (isTruncated) return 'only its start is shown'
  if (isBinary) return 'it is not text'
  if (notation !== undefined && notation !== 'json')
    return codec === undefined ? 'no running application names its codec' : 'JSON cannot express it'
  return text.includes('\r') && /\r(?!\n)|(?<!\r)\n/.test(text)
    ? 'its line endings are not all LF or all CRLF'
    : undefined
}
