import { areEqual } from '../reconcile/words.ts'
import { join, type Keeping } from './join.ts'
import { awakened, certificateOf, endOf } from './life.ts'
import type { Sealed } from './record.ts'

/** What {@link received} must know. */
export interface ReceiveOptions {
  readonly keeping: Keeping
  /** The time of day, ms since 1970. */
  readonly nowMs: number
  /** How long a certificate counts again that was needed. */
  readonly certificateMs: number
}

/**
 * What becomes of a key when another node's record of it has come. Should that be older than a dormant certificate, the
 * certificate counts again, and spreads until it has reached whoever still holds the old value (Demers et al. 1987,
 * section 2).
 * @returns our record itself if there is nothing new; undefined if nothing is to be kept
 */
export function received(ours: Sealed | undefined, theirs: Sealed, options: ReceiveOptions): Sealed | undefined {
  const { keeping, nowMs, certificateMs } = options
  const isOver = endOf(theirs) <= nowMs
  if (ours === undefined) return isOver ? undefined : theirs
  const joined = join(ours, isOver ? certificateOf(theirs) : theirs, keeping)
  const isObsolete = joined === ours && !isOver && !areEqual(ours.id, theirs.id)
  return isObsolete && endOf(ours) <= nowMs ? awakened(ours, nowMs, certificateMs) : joined
}
