import { badOption } from 'hearsay-common'
import type { MessageId } from './protocol/tracing/arrival-log.ts'

/**
 * Parses a message id.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` if it is malformed.
 */
export function parseMessageId(id: string): MessageId {
  if (typeof id !== 'string') throw badOption(`the message id is of type ${typeof id}, but must be a string`)
  const [, origin = '', sequence = ''] = /^([0-9a-f]{12})-([1-9]\d{0,14})$/.exec(id) ?? []
  if (origin !== '') return { origin: Number.parseInt(origin, 16), sequence: Number(sequence) }
  const example = 'expected an id returned by publish(), such as 0123456789ab-7'
  throw badOption(`invalid message id ${JSON.stringify(id.slice(0, 64))}: ${example}`)
}
