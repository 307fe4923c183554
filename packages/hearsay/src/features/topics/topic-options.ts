import {
  badOption,
  checkDelay,
  checkName,
  checkOptionTypes,
  type OptionTypes,
  resolveNumericOptions,
} from 'hearsay-common'
import type { BoundedStreamOptions } from 'hearsay-common/io'
import { MAX_VALIDATION_MS } from './confirmer.ts'
import {
  type ConfirmOptions,
  DELIVERIES,
  ORDERS,
  OVERFLOW_POLICIES,
  type PublishOptions,
  type ReadyOptions,
  type TopicOptions,
} from './topic-api.ts'

/** The longest delay that a timer supports. */
const MAX_TIMEOUT_MS = 2_147_483_647
const DEADLINE = { min: 1, max: MAX_VALIDATION_MS }
const MAX_CONFIRMERS = 1024

const OPTION_TYPES: OptionTypes<TopicOptions> = {
  codec: ['string', 'object'],
  order: ['string'],
  delivery: ['string'],
  overflow: ['string'],
  includeOwn: ['boolean'],
  limit: ['number'],
  blockTimeoutMs: ['number'],
  validate: ['function'],
  validationTimeoutMs: ['number'],
  confirm: ['object'],
  signal: ['object'],
}

/**
 * Validates a topic's name and options.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`.
 */
export function checkTopic(name: string, options: TopicOptions<unknown>): void {
  checkName('topic', name)
  checkOptionTypes(options, OPTION_TYPES)
  const { order = 'sender', overflow = 'drop', delivery = 'repaired', blockTimeoutMs = 0 } = options
  checkChoice('order', order, ORDERS)
  checkChoice('overflow', overflow, OVERFLOW_POLICIES)
  checkChoice('delivery', delivery, DELIVERIES)
  checkIteratorOptions({ limit: options.limit, signal: options.signal })
  if (!(blockTimeoutMs >= 0 && blockTimeoutMs <= MAX_TIMEOUT_MS)) {
    throw badOption(`blockTimeoutMs is ${blockTimeoutMs}, but must be 0 to ${MAX_TIMEOUT_MS}`)
  }
  const { validationTimeoutMs = 1, confirm } = options
  resolveNumericOptions('topic', { validationTimeoutMs }, { validationTimeoutMs: DEADLINE }, { validationTimeoutMs })
  if (confirm !== undefined) checkConfirm(confirm)
}

function checkConfirm(options: Partial<ConfirmOptions>): void {
  const number = ['number'] as const
  checkOptionTypes(options, { quorum: number, members: number, timeoutMs: number, names: ['array'], tags: ['object'] })
  const { quorum = 0, members = MAX_CONFIRMERS, timeoutMs = 1, names, tags = {} } = options
  if (![...(names ?? []), ...Object.values(tags)].every((value) => typeof value === 'string'))
    throw badOption('confirm.names and confirm.tags must contain only strings')
  const count = { min: 1, max: MAX_CONFIRMERS, integer: true }
  const numbers = { quorum, members, timeoutMs }
  resolveNumericOptions('confirm', numbers, { quorum: count, members: count, timeoutMs: DEADLINE }, numbers)
  const asked = Math.min(members, names === undefined ? members : new Set(names).size)
  if (quorum > asked) throw badOption(`confirm.quorum is ${quorum}, but only ${asked} members are asked: lower it`)
}

/** @throws {HearsayError} `ERR_BAD_OPTION` if the options of `topic.messages()` are invalid. */
export function checkIteratorOptions(
  options: { [K in keyof BoundedStreamOptions]: BoundedStreamOptions[K] | undefined },
): void {
  checkOptionTypes(options, { limit: ['number'], signal: ['object'] })
  const { limit = 1, signal } = options
  if (!(limit >= 1)) throw badOption(`limit is ${limit}, but must be at least 1`)
  checkSignal(signal)
}

/** @throws {HearsayError} `ERR_BAD_OPTION` if the options of `topic.publish()` are invalid. */
export function checkPublishOptions(options: PublishOptions): void {
  checkOptionTypes(options, { signal: ['object'] })
  checkSignal(options.signal)
}

/** @throws {HearsayError} `ERR_BAD_OPTION` if the options of `topic.ready()` are invalid. */
export function checkReadyOptions(options: ReadyOptions): void {
  checkOptionTypes(options, { minPeers: ['number'], timeoutMs: ['number'], signal: ['object'] })
  checkDelay('timeoutMs', options.timeoutMs)
  const { minPeers = 0, signal } = options
  if (!(Number.isInteger(minPeers) && minPeers >= 0))
    throw badOption(`minPeers is ${minPeers}, but must be an integer of at least 0`)
  checkSignal(signal)
}

function checkSignal(signal: AbortSignal | undefined): void {
  if (signal !== undefined && typeof signal.addEventListener !== 'function')
    throw badOption('signal must be an AbortSignal')
}

function checkChoice(option: string, value: string, choices: readonly string[]): void {
  if (!choices.includes(value)) throw badOption(`${option} is "${value}", but must be one of ${choices.join(', ')}`)
}
