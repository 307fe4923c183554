import { createHash } from 'node:crypto'
import type { Content, ObjectInfo } from './bucket.ts'

/** A version of an object, in the form that regions send to each other. A version without `content` is a tombstone. */
export interface Version {
  readonly key: string
  /**
   * The version vector, with one counter per region. Each counter is the number of writes to this key that the region
   * has found in its own bucket.
   */
  readonly vector: Readonly<Record<string, number>>
  /** A timestamp that decides which version wins a conflict. It increases with every version of the key. */
  readonly rank: number
  readonly content?: Content | undefined
}

/** A region's record of one key. It holds the key's version, and the object that the last scan found at that key. */
export interface Entry {
  readonly version: Version
  readonly object?: ObjectInfo | undefined
  readonly isCorrupt?: boolean | undefined
  /**
   * Whether the object's bucket seems to have been wiped or replaced. If so, the object's modification time is not
   * trusted. The flag is cleared once the object is read.
   */
  readonly isDoubtful?: boolean | undefined
  /**
   * A hash of the object's metadata, as read back from this bucket. It is read back because a server might alter the
   * metadata.
   */
  readonly metadataTag?: string | undefined
  /**
   * When the object was first seen. While this field is set, every scan rechecks the metadata. The recheck is needed
   * because a second write soon after the first can change the metadata but not the ETag or modification time.
   */
  readonly seenAt?: number | undefined
  /**
   * The version that this region has started to write. A scan uses it to distinguish the region's own write from a
   * client's write.
   */
  readonly intent?: Version | undefined
}

/** Returns the initial version of a key that has never been written. */
export const emptyVersion = (key: string): Version => ({ key, vector: {}, rank: 0 })

/** The kinds of action, highest priority first. A `record` action changes only the index. */
export const PRIORITIES = ['record', 'repair', 'copy', 'conflict', 'replace', 'delete'] as const

/** An action on a region's own bucket. It replaces `local` with `version`. */
export type Action = Readonly<{ kind: (typeof PRIORITIES)[number]; local: Entry | undefined; version: Version }>

/**
 * Compares a peer's version of a key with the local one, and returns what this region must do. Returns `undefined` if
 * the local version wins.
 */
export function decide(local: Entry | undefined, theirs: Version): Action | undefined {
  const ours = local?.version ?? emptyVersion(theirs.key)
  const vector = { ...ours.vector }
  for (const [id, count] of Object.entries(theirs.vector)) vector[id] = Math.max(count, vector[id] ?? 0)
  const version = { ...theirs, vector, rank: Math.max(ours.rank, theirs.rank) }
  const action = (kind: Action['kind']): Action => ({ kind, local, version })
  if (describe(ours.content) === describe(theirs.content)) {
    if (local?.isCorrupt) return action('repair')
    return includes(ours, theirs) && ours.rank >= theirs.rank ? undefined : action('record')
  }
  const isConcurrent = includes(theirs, ours) === includes(ours, theirs)
  if (isConcurrent ? local?.isCorrupt || !outranks(theirs, ours) : includes(ours, theirs)) return undefined
  if (ours.content === undefined) return action('copy')
  if (theirs.content === undefined) return action('delete')
  return action(isConcurrent ? 'conflict' : 'replace')
}

/** Returns the id that identifies a version during set reconciliation. */
export function idOf({ key, vector, rank, content }: Version): string {
  return sha256(JSON.stringify([key, Object.entries(vector).sort(byName), rank, describe(content)]))
}

/** Returns a short hash of a key and its content. Unlike {@link idOf}, it ignores the version vector and the rank. */
export function tagOf({ key, content }: Pick<Version, 'key' | 'content'>): string {
  return sha256(describe(content) + key).slice(0, 16)
}

/** Returns the key under which a conflict's losing version is stored. Every region derives the same key. */
export function conflictKeyOf(loser: Version): string {
  return `${loser.key}.conflict-${tagOf(loser)}`
}

/** Returns whether this kind of action moves the old object to the trash. */
export const supersedes = (kind: Action['kind'] | undefined): boolean => kind === 'replace' || kind === 'delete'

function includes(a: Version, b: Version): boolean {
  return Object.entries(b.vector).every(([id, count]) => (a.vector[id] ?? 0) >= count)
}

/** Returns whether `a` wins over the concurrent version `b`. A write always wins over a deletion. */
function outranks(a: Version, b: Version): boolean {
  if (a.content === undefined || b.content === undefined) return b.content === undefined
  return a.rank === b.rank ? describe(a.content) > describe(b.content) : a.rank > b.rank
}

const byName = ([a]: [string, unknown], [b]: [string, unknown]): number => (a < b ? -1 : 1)
const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex')
const describe = (content: Content | undefined): string =>
  content === undefined ? '' : content.sha256 + JSON.stringify(Object.entries(content.metadata).sort(byName))
