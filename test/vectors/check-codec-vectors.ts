import { MessageCheck, checkStreamStructs } from './check-messages.ts'
import { checkOutcomes, type OutcomeResult } from './check-outcomes.ts'
import { StructCheck } from './check-structs.ts'
import { count } from './count.ts'
import { loadVectors } from './vector-files.ts'

/** The result of checking the codec against all vectors. */
export interface VectorResult {
  /** The number of files with wire bytes, including accept-reject.json. */
  readonly files: number
  readonly vectors: number
  /** The number of structs and layers that decode to the recorded values. */
  readonly structsDecoded: number
  /** The number of those that re-encode to the same bytes. */
  readonly structsReencoded: number
  /** The number of complete datagrams and streams that decode. */
  readonly decoded: number
  /** The number of those that re-encode to the same bytes. */
  readonly reencoded: number
  /** The reasons that decoded input did not re-encode to the same bytes, with counts. */
  readonly skipped: readonly Reason[]
  /** The reasons for expected rejections, with counts. */
  readonly rejected: readonly Reason[]
  readonly outcomes: OutcomeResult
  /** Empty if the check passes. */
  readonly failures: readonly string[]
}

interface Reason {
  readonly reason: string
  readonly count: number
}

/**
 * Checks the codec against all traffic recorded from the reference programs, and against the input that they accept.
 */
export function checkCodecVectors(): VectorResult {
  const vectors = loadVectors()
  const structs = new StructCheck()
  const messages = new MessageCheck()
  for (const vector of vectors) {
    structs.check(vector)
    if (vector.channel === 'tcp') checkStreamStructs(vector, structs)
    messages.check(vector)
  }
  const outcomes = checkOutcomes()
  const skipped = new Map(structs.skipped)
  for (const [reason, times] of messages.skipped) count(skipped, reason, times)
  return {
    files: new Set(vectors.map(({ file }) => file)).size + 1,
    vectors: vectors.length,
    structsDecoded: structs.decoded,
    structsReencoded: structs.reencoded,
    decoded: messages.decoded,
    reencoded: messages.reencoded,
    skipped: reasonsOf(skipped),
    rejected: reasonsOf(messages.rejected),
    outcomes,
    failures: [...structs.failures, ...messages.failures, ...outcomes.failures],
  }
}

function reasonsOf(counts: ReadonlyMap<string, number>): Reason[] {
  return [...counts].map(([reason, times]) => ({ reason, count: times }))
}
