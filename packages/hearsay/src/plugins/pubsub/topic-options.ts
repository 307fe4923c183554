import { badOption } from '../../base/errors.ts'
import { checkOptionTypes, type OptionTypes } from '../../node/option-types.ts'
import { checkName } from '../shared/validation.ts'
import { DELIVERIES, ORDERS, OVERFLOW_POLICIES, type TopicOptions } from './topic-api.ts'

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

function checkChoice(option: string, value: string, choices: readonly string[]): void {
  if (!choices.includes(value)) throw badOption(`${option} is "${value}", but must be one of ${choices.join(', ')}`)
}
