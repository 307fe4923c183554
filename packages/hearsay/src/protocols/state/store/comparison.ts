import type { PeerId } from '../../../core/env.ts'

/** What this node has fetched by comparing since the store was opened. */
export interface Fetched {
  /** Records that it lacked, and now has. */
  readonly records: number
  /** What they take: the least that had to be moved. */
  readonly bytes: number
  /** What was moved to find and to fetch them, in both directions. */
  readonly movedBytes: number
}

/** How this node's copy differed from another one, when it had fetched what it lacked. */
export interface StoreComparison {
  readonly peer: PeerId
  /** When it began, ms since 1970: what the peer had then is here. */
  readonly beganMs: number
  /** Records that were missing here, of which some may be later ones of keys that were there. */
  readonly missingHere: number
  /** Records that only this node had; the peer finds them when it compares. */
  readonly missingThere: number
}

/** A comparison that found a difference, as the ones before it did. */
export interface Divergence extends StoreComparison {
  /** When the first of them began, ms since 1970. */
  readonly sinceMs: number
}

/** A comparison that somebody has asked for. */
export interface CopyDifference extends StoreComparison {
  /** By key; at most 10,000. */
  readonly keys: readonly KeyDifference[]
}

/** What two copies knew of a key. */
export interface KeyDifference {
  readonly key: string
  /** Undefined if nothing was known of it here, or it was forgotten. */
  readonly here: LastWrite | undefined
  readonly there: LastWrite | undefined
}

/** The last write of a key. */
export interface LastWrite {
  /** By the clock of who wrote it, ms since 1970. */
  readonly writtenAt: number
  readonly isDeletion: boolean
}
