import { encodeUtf8 } from 'hearsay-common'
import type { Signatures, Statement } from '../../../core/signatures.ts'
import { joinPayloads, lastOf } from './batch.ts'
import type { Data } from './messages.ts'

/**
 * Returns the statement that a publisher signs for a batch. The statement covers all fields except those that change in
 * transit.
 */
export function statementOf(signatures: Signatures, data: Data): Statement {
  const { topic, isBestEffort, first, sentAt, after, payloads } = data
  const header = [sentAt, ...after.flatMap((each) => [each.publisher, each.sequence, each.receivedAt])].join(' ')
  const digest = signatures.hash(joinPayloads([encodeUtf8(header), payloads]))
  return { stream: `${isBestEffort ? 'best-effort-topic' : 'topic'}:${topic}`, first, last: lastOf(data), digest }
}
