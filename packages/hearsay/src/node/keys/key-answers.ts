import { decodeKeyRequest, encodeKeyAnswer } from '../../codec/index.ts'
import { parseKey } from '../keyring.ts'
import type { Runtime } from '../runtime.ts'
import { type Edit, installing, MAX_KEYS, removing, using } from './edits.ts'
import type { KeyKeeper } from './key-keeper.ts'

/** Serf's queries about keys (wire facts, section 13.9), by what they are for. */
export const KEY_QUERIES = {
  list: '_serf_list-keys',
  install: '_serf_install-key',
  use: '_serf_use-key',
  remove: '_serf_remove-key',
} as const

/** What is asked of members. */
export type KeyDeed = keyof typeof KEY_QUERIES

/** What the queries are answered from. */
interface KeyHolder {
  readonly runtime: Runtime
  readonly options: { readonly keeper: KeyKeeper | undefined }
}

type Answer = (holder: KeyHolder, payload: Uint8Array) => Uint8Array | Promise<Uint8Array>

/** What a node answers to them, by name. */
export const KEY_ANSWERS: Readonly<Record<string, Answer>> = {
  [KEY_QUERIES.list]: answerList,
  [KEY_QUERIES.install]: answering(installing),
  [KEY_QUERIES.use]: answering(using),
  [KEY_QUERIES.remove]: answering(removing),
}

const NOTHING = { message: '', keys: [], primaryKey: '' }
/** Serf's own words, so that operators find them in what is written about it. */
const NO_KEYRING = 'No keyring to modify (encryption not enabled)'
const EMPTY = 'Keyring is empty (encryption not enabled)'

function answerList({ options: { keeper } }: KeyHolder): Uint8Array {
  if (keeper === undefined) return encodeKeyAnswer({ ...NOTHING, isDone: false, message: EMPTY })
  const all = keeper.keyring.keys.map((key) => Buffer.from(key).toString('base64'))
  const keys = all.slice(0, MAX_KEYS) // more, from a file, would not fit into an answer
  const message = keys.length === all.length ? '' : `only the first ${keys.length} of ${all.length} keys are listed`
  return encodeKeyAnswer({ isDone: true, message, keys, primaryKey: all[0] ?? '' })
}

/** Answers when the change is kept, or says why it is not. */
function answering(edit: (key: Uint8Array) => Edit): Answer {
  return async ({ runtime, options: { keeper } }, payload) => {
    if (keeper === undefined) return encodeKeyAnswer({ ...NOTHING, isDone: false, message: NO_KEYRING })
    try {
      await runtime.outside(keeper.change(edit(parseKey(decodeKeyRequest(payload)))))
      return encodeKeyAnswer({ ...NOTHING, isDone: true })
    } catch (error) {
      const message = (error as Error).message.slice(0, MAX_CHARACTERS)
      return encodeKeyAnswer({ ...NOTHING, isDone: false, message })
    }
  }
}

/** A path may be long, and an answer has no room for much. */
const MAX_CHARACTERS = 200
