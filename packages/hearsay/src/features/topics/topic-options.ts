import type { PluginContext } from '../../node/plugin.ts'
import { CODEC } from '../../plugin-api/codec.ts'
import { STREAM_OPTION_RULES } from 'hearsay-common/io'
import {
  badOption,
  checkOptions,
  checkValue,
  choices,
  DELAY,
  integers,
  numbers,
  type Rules,
  STRING_RECORD,
  STRINGS,
} from 'hearsay-common'
import { MAX_VALIDATION_MS } from './confirmer.ts'
import { type ConfirmOptions, DELIVERIES, ORDERS, OVERFLOW_POLICIES, type TopicOptions } from './topic-api.ts'

const DEADLINE = numbers(1, MAX_VALIDATION_MS)
const MAX_CONFIRMERS = 1024
const CONFIRMERS = integers(1, MAX_CONFIRMERS)

/** The rules for the options of `node.topic()`. */
export const TOPIC_RULES: Rules<TopicOptions<unknown>> = {
  ...STREAM_OPTION_RULES,
  codec: CODEC,
  order: choices(...ORDERS),
  delivery: choices(...DELIVERIES),
  overflow: choices(...OVERFLOW_POLICIES),
  includeOwn: 'boolean',
  blockTimeoutMs: DELAY,
  validate: 'function',
  validationTimeoutMs: DEADLINE,
  confirm: 'object',
}

/** @throws {HearsayError} `ERR_BAD_OPTION` */
export function checkConfirm(options: ConfirmOptions): void {
  const rules = { quorum: CONFIRMERS, members: CONFIRMERS, timeoutMs: DEADLINE, names: STRINGS, tags: STRING_RECORD }
  const { quorum, members = MAX_CONFIRMERS, names } = checkOptions(options, rules, 'confirm')
  checkValue('confirm.quorum', quorum, CONFIRMERS)
  const asked = Math.min(members, names === undefined ? members : new Set(names).size)
  if (quorum > asked) throw badOption(`confirm.quorum is ${quorum}, but only ${asked} members are asked: lower it`)
}

/** Returns a copy that later changes by the application do not affect. */
export function copyConfirm(options: ConfirmOptions): ConfirmOptions {
  const { names, tags } = options
  return { ...options, ...(names && { names: [...names] }), ...(tags && { tags: { ...tags } }) }
}

/** The wildcards of NATS, MQTT and AMQP, which are whole segments, and a star at the end, as in Redis. */
const WILDCARD = /(?:^|[./:])(?:\*\*?|[>#+])(?:$|[./:])|\*$/

/** Warns if a topic name contains a wildcard. The name is not rejected, because it may come from a user's input. */
export function warnOfPattern(context: Pick<PluginContext, 'warn'>, name: string): void {
  if (!WILDCARD.test(name)) return
  const advice = 'open each topic by its exact name, or use one topic and put the rest of the name in the message'
  context.warn({
    code: 'ERR_BAD_OPTION',
    message: `topic "${name}" has a wildcard, but topics have no patterns: ${advice}`,
  })
}
