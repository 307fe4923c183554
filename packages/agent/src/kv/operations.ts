import { consulIndex } from './consul-index.ts'
import type { KvEntry } from './entry.ts'

/**
 * One step of a transaction. `verb` is one of Consul's KV verbs. `index` is the modify index that a conditional verb
 * expects the key to have.
 */
export interface KvOperation {
  readonly verb: string
  readonly key: string
  readonly value?: Buffer
  readonly flags?: bigint
  readonly index?: bigint
  readonly session?: string
}

/** Why a step failed. */
export interface OperationError {
  readonly opIndex: number
  readonly what: string
}

/** Everything that a transaction depends on. */
export interface KvState {
  readonly entries: ReadonlyMap<string, KvEntry>
  isValidSession(id: string): boolean
  isInLockDelay(key: string): boolean
}

/** The computed result of a transaction. If there are `errors`, the result must not be applied. */
export interface Outcome {
  /** The entries after the transaction. Unchanged entries are the same objects as before. */
  readonly entries: ReadonlyMap<string, KvEntry>
  readonly results: readonly KvEntry[]
  readonly errors: readonly OperationError[]
}

const NO_VALUE = Buffer.alloc(0)

/** Returns whether a verb applies to a prefix instead of a key. */
export function isTreeVerb(verb: string): boolean {
  return verb === 'get-tree' || verb === 'delete-tree'
}

/** Returns whether a verb never writes. */
export function isReadVerb(verb: string): boolean {
  return !['set', 'cas', 'lock', 'unlock', 'delete', 'delete-cas', 'delete-tree'].includes(verb)
}

/**
 * Computes the effect of a transaction. Follows Consul's rules, and uses its error messages. Each written entry gets
 * `revision` as its index.
 */
export function evaluate(operations: readonly KvOperation[], state: KvState, revision: number): Outcome {
  const entries = new Map(state.entries)
  const results: (readonly KvEntry[])[] = []
  const errors: OperationError[] = []
  for (const [opIndex, operation] of operations.entries()) {
    const what = failureOf(operation, entries.get(operation.key), state)
    if (what === undefined) results.push(apply(operation, entries, revision))
    else errors.push({ opIndex, what })
  }
  return { entries, results: results.flat(), errors }
}

function failureOf(operation: KvOperation, entry: KvEntry | undefined, state: KvState): string | undefined {
  const { verb, index = 0n, session = '' } = operation
  const key = JSON.stringify(operation.key)
  const current = consulIndex(entry?.modifyIndex ?? 0)
  const isCurrent = BigInt(current) === index
  const unless = (condition: boolean, message: string): string | undefined => (condition ? undefined : message)
  if (session === '' && (verb === 'lock' || verb === 'unlock')) return 'missing session'
  switch (verb) {
    case 'get':
      return unless(entry !== undefined, `key ${key} doesn't exist`)
    case 'cas':
      return unless(isCurrent, `failed to set key ${key}, index is stale`)
    case 'delete-cas':
      return unless(entry === undefined || isCurrent, `failed to delete key ${key}, index is stale`)
    case 'lock':
      if (state.isInLockDelay(operation.key)) return `failed to lock key ${key} due to lock delay`
      if (!state.isValidSession(session)) return `invalid session ${JSON.stringify(session)}`
      return unless(['', session].includes(entry?.session ?? ''), `failed to lock key ${key}, lock is already held`)
    case 'unlock':
      return unless(
        entry?.session === session,
        `failed to unlock key ${key}, lock isn't held, or is held by another session`,
      )
    case 'check-index':
      if (entry === undefined) return `failed to check index, key ${key} doesn't exist`
      return unless(isCurrent, `failed index check for key ${key}, current modify index ${current} != ${index}`)
    case 'check-session':
      if (entry === undefined) return `failed to check session, key ${key} doesn't exist`
      return unless(
        entry.session === session,
        `failed session check for key ${key}, current session "${entry.session}" != ${JSON.stringify(session)}`,
      )
    case 'check-not-exists':
      return unless(entry === undefined, `key ${key} exists`)
    default:
      return unless(isTreeVerb(verb) || ['set', 'delete', 'get-or-empty'].includes(verb), `unknown KV verb "${verb}"`)
  }
}

function apply(operation: KvOperation, entries: Map<string, KvEntry>, revision: number): readonly KvEntry[] {
  const { verb, key } = operation
  if (isTreeVerb(verb)) {
    const tree = [...entries.values()].filter((entry) => entry.key.startsWith(key))
    if (verb === 'get-tree') return tree.sort((a, b) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key)))
    for (const entry of tree) entries.delete(entry.key)
    return []
  }
  if (verb === 'delete' || verb === 'delete-cas') entries.delete(key)
  else if (!isReadVerb(verb)) entries.set(key, written(operation, entries.get(key), revision))
  const entry = entries.get(key)
  if (entry === undefined) return verb === 'get-or-empty' ? [written({ verb, key }, undefined, 0)] : []
  return [verb.startsWith('get') ? entry : { ...entry, value: NO_VALUE }]
}

/**
 * Returns the entry that results from a write, following Consul's rules. A write other than `lock` or `unlock` keeps
 * the lock, but resets `lockIndex` to 0. A write that changes nothing returns `previous`.
 */
function written(operation: KvOperation, previous: KvEntry | undefined, revision: number): KvEntry {
  const { verb, key, value = NO_VALUE, flags = 0n } = operation
  let session = previous?.session ?? ''
  let lockIndex = 0
  if (verb === 'lock' || verb === 'unlock') {
    lockIndex = (previous?.lockIndex ?? 0) + (session === '' ? 1 : 0)
    session = verb === 'lock' ? (operation.session ?? '') : ''
  }
  const isSame = previous?.session === session && previous.lockIndex === lockIndex && previous.flags === flags
  if (isSame && previous.value.equals(value)) return previous
  return {
    key,
    value,
    flags,
    lockIndex,
    session,
    createIndex: previous?.createIndex ?? revision,
    modifyIndex: revision,
  }
}
