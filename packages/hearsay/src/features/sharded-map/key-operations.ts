/** What each write does to one key, except for the counts of `count.ts`. None of it looks into a value. */
import type { Stamp } from './protocol/change.ts'
import { Entry } from './protocol/entry.ts'
import { endsSession, isSession, type Label, labelAfter, labelOf } from './protocol/label.ts'
import type { Packed } from './protocol/packed.ts'
import { afterCleanup, afterDeletion, type Ending, MIGRATION_MS, tombstone } from './protocol/tombstones.ts'
import { NO, YES } from './reply.ts'
import { CONDITIONS, OPERATIONS, type Operation } from './wire.ts'

/** The response to a write, and what becomes of its key. */
export interface Outcome {
  readonly response: string
  /** The key's new entry, or undefined to remove the key. */
  readonly entry: Entry | undefined | 'unchanged'
}

/** A key on its owner, as a write finds it. */
export interface KeyState extends Pick<Stamp, 'version'> {
  /** The key's entry or tombstone, unless that has expired. */
  readonly stored: Entry | undefined
  readonly now: number
  /** See `ShardTable.forgottenUntil`. */
  readonly forgottenUntil: number
  /** Whether an import may yet bring the key, so that any deletion must leave a tombstone. */
  readonly awaitsImport: boolean
}

const REFUSED: Outcome = { response: NO, entry: 'unchanged' }

/** Runs a write other than `increment` and `count`. */
export function applyWrite(operation: Operation, state: KeyState): Outcome {
  const { stored, version, now } = state
  const current = stored?.isTombstone === true ? undefined : stored
  if (!holds(operation, current, state)) return REFUSED
  const existed = current === undefined ? NO : YES
  switch (operation.type) {
    case OPERATIONS.set:
      return { response: YES, entry: entryFor(operation, current, state) }
    case OPERATIONS.expire:
    case OPERATIONS.renew: {
      const entry = current && prolonged(operation, current, state)
      return entry === undefined ? { response: existed, entry: 'unchanged' } : { response: YES, entry }
    }
    case OPERATIONS.drop:
      return current === undefined ? REFUSED : { response: YES, entry: afterCleanup(current, version, now) }
    case OPERATIONS.invalidate:
      if (current === undefined) return REFUSED
      return { response: YES, entry: afterDeletion(current, 'logout', version, now) }
    default:
      return { response: existed, entry: deleted(operation, state) }
  }
}

function holds(operation: Operation, current: Entry | undefined, { stored, forgottenUntil }: KeyState): boolean {
  const { condition, generation, ifGeneration, liveAt } = operation
  if (stored === undefined && liveAt !== undefined) return liveAt > forgottenUntil
  if (ifGeneration !== undefined && ifGeneration !== current?.label.generation) return false
  if (condition === CONDITIONS.always) return true
  if (condition === CONDITIONS.absent) return current === undefined
  if (condition === CONDITIONS.notDestroyed) {
    const isAnotherSession = (generation ?? ifGeneration) === undefined && (current?.label.generation ?? 0) > 0
    return !endsSession(stored?.label.class) && !isAnotherSession
  }
  return current !== undefined && (condition === CONDITIONS.present || condition === current.version)
}

function entryFor(operation: Operation, current: Entry | undefined, { stored, version, now }: KeyState): Entry {
  const { class: entryClass = 'own', ttlMs, argument, isUsed } = operation
  // A request that has loaded the destroyed session expects another generation, and so cannot save it again.
  const inherited = endsSession(stored?.label.class)
    ? version
    : (current?.label.generation ?? operation.ifGeneration ?? 0)
  const generation = isSession(entryClass) ? (operation.generation ?? inherited) : 0
  const uses = Number(isUsed === true || (current?.tracksReads === true && current.uses > 0))
  const label = labelAfter(stored?.label, entryClass, generation)
  return new Entry({ version, expiresAt: now + ttlMs, label, uses, usedAt: now }, argument as Packed, true)
}

/** Returns undefined if a renewal is not needed. */
function prolonged(operation: Operation, current: Entry, { version, now }: KeyState): Entry | undefined {
  const { type, ttlMs, argument: minTtlMs, isUsed } = operation
  if (isUsed === true) return current.tracksReads ? current.with({ version, uses: 1, usedAt: now }) : undefined
  if (type === OPERATIONS.renew && current.expiresAt - now >= (minTtlMs as number)) return undefined
  const label = afterProlonging(current.label, type === OPERATIONS.renew)
  return current.with({ version, expiresAt: now + ttlMs, label, usedAt: now })
}

function afterProlonging(label: Label, isRenewal: boolean): Label {
  const { imported } = label
  if (imported === undefined || imported.state === 'changed') return label
  return labelOf(label.class, label.generation, label.isRestored, {
    ...imported,
    state: isRenewal ? 'renewed' : 'changed',
  })
}

/** Even an absent key is deleted, because another copy or a backup may have it. */
function deleted(operation: Operation, state: KeyState): Outcome['entry'] {
  const { stored, version, now, awaitsImport } = state
  const ending: Ending = operation.class === 'cleared' ? 'cleared' : 'logout'
  if (stored?.isTombstone === true) {
    const isNews = ending === 'logout' && stored.label.class !== 'logout' && isLogoutOf(operation, stored)
    const isImports = stored.label.imported?.state === 'imported'
    const label = labelAfter(stored.label, isNews ? ending : stored.label.class)
    return isNews || isImports ? tombstone(label, version, now, stored.expiresAt) : 'unchanged'
  }
  if (operation.type === OPERATIONS.destroy) {
    const expiresAt = stored?.expiresAt ?? now + operation.ttlMs
    return tombstone(labelAfter(stored?.label, ending), version, now, expiresAt)
  }
  const entry = stored && afterDeletion(stored, ending, version, now)
  return entry ?? (awaitsImport ? tombstone(labelOf('deleted'), version, now, now + MIGRATION_MS) : undefined)
}

/** A `cleared` tombstone without an import's mark can only be that of a session. */
function isLogoutOf({ type }: Operation, { label }: Entry): boolean {
  return type === OPERATIONS.destroy || (label.class === 'cleared' && label.imported === undefined)
}
