import { utf8Length } from '../base/utf8.ts'
import { HearsayError } from './errors.ts'
import { checkOptionTypes, type OptionTypes } from './option-types.ts'
import { DELIVERIES, ORDERS, OVERFLOW_POLICIES, type TopicOptions } from './topic-api.ts'

/** The maximum length of a name, in bytes of UTF-8. */
const NAME_LIMIT = 128
/** The longest delay that a timer supports. */
const MAX_TIMEOUT_MS = 2_147_483_647

const OPTION_TYPES: OptionTypes<TopicOptions> = {
  order: ['string'],
  delivery: ['string'],
  overflow: ['string'],
  includeOwn: ['boolean'],
  limit: ['number'],
  blockTimeoutMs: ['number'],
  signal: ['object'],
}

/**
 * Validates a topic's name and options.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`.
 */
export function checkTopic(name: string, options: TopicOptions): void {
  checkName('topic', name)
  checkOptionTypes(options, OPTION_TYPES)
  const { order = 'sender', overflow = 'drop', delivery = 'repaired', limit = 1, blockTimeoutMs = 0 } = options
  checkChoice('order', order, ORDERS)
  checkChoice('overflow', overflow, OVERFLOW_POLICIES)
  checkChoice('delivery', delivery, DELIVERIES)
  if (!(limit >= 1)) throw badOption(`limit is ${limit}, but must be at least 1`)
  if (!(blockTimeoutMs >= 0 && blockTimeoutMs <= MAX_TIMEOUT_MS)) {
    throw badOption(`blockTimeoutMs is ${blockTimeoutMs}, but must be 0 to ${MAX_TIMEOUT_MS}`)
  }
}

/**
 * Validates the name of a topic, CRDT, store or gauge.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` if it is empty or too long.
 */
export function checkName(kind: string, name: string): void {
  const length = utf8Length(name)
  if (length >= 1 && length <= NAME_LIMIT) return
  throw badOption(`${kind} name is ${length} bytes, but must be 1 to ${NAME_LIMIT}`)
}

function checkChoice(option: string, value: string, choices: readonly string[]): void {
  if (!choices.includes(value)) throw badOption(`${option} is "${value}", but must be one of ${choices.join(', ')}`)
}

function badOption(message: string): HearsayError {
  return new HearsayError('ERR_BAD_OPTION', message)
}
