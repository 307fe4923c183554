import type { StrongEntry } from 'hearsay/plugins'
import type { StrongGuard, StrongOperation } from 'hearsay/unstable/admin'
import { decodeValue, encodeValue, type KvEntry } from './entry.ts'
import { isTreeVerb, type KvOperation } from './operations.ts'
import { FOLDERS } from './strong-reader.ts'

/** A placeholder for the revision of a transaction that has not been committed yet. */
export const PENDING_REVISION = -1

type Entries = ReadonlyMap<string, KvEntry>

/** Converts a raw entry from the strong store's `kv` folder to a {@link KvEntry}. */
export function toKvEntry({ key, value, modRevision }: StrongEntry): KvEntry {
  const stored = decodeValue(value)
  const createIndex = stored.createIndex === PENDING_REVISION ? modRevision : stored.createIndex
  return { ...stored, key: key.slice(FOLDERS.kv.length), createIndex, modifyIndex: modRevision }
}

/**
 * Returns the store operations that turn `before` into `after`. Also returns a guard if the transaction both deletes a
 * prefix and writes under that prefix. The guard fails the commit if a key under that prefix was modified after
 * `revision`.
 * @param revision - The revision at which `before` was read.
 */
export function planCommit(
  steps: readonly KvOperation[],
  before: Entries,
  after: Entries,
  revision: number,
): { readonly guards: StrongGuard[]; readonly operations: StrongOperation[] } {
  const guards: StrongGuard[] = []
  const operations: StrongOperation[] = []
  const putKeys: string[] = []
  for (const key of new Set(steps.flatMap((step) => (isTreeVerb(step.verb) ? [] : step.key)))) {
    const old = before.get(key)
    const entry = after.get(key)
    if (entry === old) continue
    if (entry === undefined) operations.push({ type: 'delete', key: FOLDERS.kv + key })
    else operations.push({ type: 'put', key: FOLDERS.kv + key, value: encodeValue(entry) })
    if (entry !== undefined) putKeys.push(key)
    operations.push(...moveLock(key, old?.session ?? '', entry?.session ?? ''))
  }
  for (const { verb, key: prefix } of steps) {
    if (verb !== 'delete-tree') continue
    const kept = putKeys.filter((key) => key.startsWith(prefix))
    if (kept.length === 0) {
      operations.push({ type: 'delete', prefix: FOLDERS.kv + prefix })
      continue
    }
    guards.push({ prefix: FOLDERS.kv + prefix, maxModRevision: revision })
    const deleted = [...before.keys()].filter((key) => key.startsWith(prefix) && !after.has(key))
    operations.push(...deleteAround(deleted, kept))
  }
  return { guards, operations }
}

function moveLock(key: string, from: string, to: string): StrongOperation[] {
  const operations: StrongOperation[] = []
  if (from !== to && from !== '') operations.push({ type: 'delete', key: `${FOLDERS.held}${from}/${key}` })
  if (from !== to && to !== '') operations.push({ type: 'put', key: `${FOLDERS.held}${to}/${key}`, value: Buffer.of() })
  return operations
}

/**
 * Returns operations that delete the keys in `deleted`, by prefix where possible. A prefix must not match any key in
 * `kept`, because an etcd transaction cannot both delete and write a key.
 */
function deleteAround(deleted: readonly string[], kept: readonly string[]): StrongOperation[] {
  const operations = new Map<string, StrongOperation>()
  const isShared = (prefix: string): boolean => kept.some((key) => key.startsWith(prefix))
  for (const key of deleted) {
    let prefix = ''
    for (const character of key) if (isShared(prefix)) prefix += character
    const range = isShared(prefix) ? { key: FOLDERS.kv + key } : { prefix: FOLDERS.kv + prefix }
    operations.set(prefix, { type: 'delete', ...range })
  }
  return [...operations.values()]
}
