import {
  badOption,
  checkOptions,
  integers,
  numbers,
  resolveOptions,
  type Rules,
  SIGNAL,
  STRING_RECORD,
  TIMEOUT,
  withMethods,
} from 'hearsay-common'
import { bindCallbacks, bindContext } from 'hearsay-common/io'
import type { BaseNode } from '../../node/base-node.ts'
import { type Codec, CODEC, type CodecOption, resolveCodec } from '../../plugin-api/codec.ts'
import { OperationChannel } from '../../plugin-api/operations.ts'
import { hasParts } from '../rpc/index.ts'
import type { BalanceOptions, RingOptions, RingState } from './api.ts'
import { MAX_WEIGHT } from './protocol/protocol.ts'

type Handler = NonNullable<RingOptions['handle']>

const HANDLERS = new OperationChannel('hearsay:ring-handle')

/** The `balance` option with its defaults. */
export type BalanceSettings = Readonly<Record<keyof BalanceOptions, number>>

/** The rules for the options of `node.ring()`. */
export const RING_RULES: Rules<RingOptions> = {
  handle: 'function',
  state: withMethods('a Map, or an object with keys(), get(), set() and delete()', 'keys', 'get', 'set', 'delete'),
  merge: 'function',
  weight: numbers(0, MAX_WEIGHT),
  tags: STRING_RECORD,
  requireQuorum: 'boolean',
  balance: ['boolean', 'object'],
  handoffTimeoutMs: TIMEOUT,
  maxWaiting: integers(0),
  codec: CODEC,
  signal: SIGNAL,
}

/** The validated options of a ring, with their defaults. */
export interface RingSettings extends Pick<RingOptions, 'handle' | 'state' | 'merge'> {
  readonly name: string
  readonly weight: number
  readonly tags: Readonly<Record<string, string>>
  readonly requireQuorum: boolean
  readonly balance: BalanceSettings | undefined
  readonly handoffTimeoutMs: number
  readonly maxWaiting: number
  readonly codecs: Readonly<Record<'request' | 'response' | 'state', Codec<unknown>>>
}

/** Applies the defaults. `options` must already satisfy {@link RING_RULES}. @throws {HearsayError} `ERR_BAD_OPTION` */
export function ringSettings(node: BaseNode, name: string, options: RingOptions): RingSettings {
  const handle = options.handle && bindContext(traced(node, name, options.handle))
  const merge = options.merge && bindContext(options.merge)
  const { state, weight = 1, tags = {}, requireQuorum = false, balance = false } = options
  const { handoffTimeoutMs = 10_000, maxWaiting = 10_000, codec = 'structured' } = options
  if (merge !== undefined && state === undefined) throw badOption('option "merge" requires the option "state"')
  const parts = hasParts(codec) && checkOptions(codec, { request: CODEC, response: CODEC, state: CODEC }, 'codec')
  const codecOf = (part: 'request' | 'response' | 'state'): Codec<unknown> =>
    resolveCodec(parts ? (parts[part] ?? 'structured') : (codec as CodecOption))
  return {
    ...{ name, handle, merge, requireQuorum, handoffTimeoutMs, maxWaiting },
    state: state && bindState(state),
    weight,
    tags: { ...tags },
    balance: balance === false ? undefined : balanceSettings(balance === true ? {} : balance),
    codecs: { request: codecOf('request'), response: codecOf('response'), state: codecOf('state') },
  }
}

function traced(node: BaseNode, ring: string, handle: Handler): Handler {
  return (key, request, call) =>
    HANDLERS.hasSubscribers
      ? HANDLERS.trace({ node, ring, key, from: call.from, traceContext: call.traceContext }, () =>
          handle(key, request, call),
        )
      : handle(key, request, call)
}

/** Wraps the state hooks with `bindCallbacks`. A plain `Map` is not wrapped, because it runs no application code. */
function bindState(state: RingState<unknown>): RingState<unknown> {
  if (Object.getPrototypeOf(state) === Map.prototype) return state
  return bindCallbacks<RingState<unknown>>({
    keys: () => state.keys(),
    get: (key) => state.get(key),
    set: (key, value, context) => state.set(key, value, context),
    delete: (key) => state.delete(key),
  })
}

function balanceSettings(options: BalanceOptions): BalanceSettings {
  return resolveOptions('balance', options, {
    intervalMs: [5000, numbers(100, 86_400_000)],
    tolerance: [0.25, numbers(0, 1000)],
    minLoad: [10, numbers(0, Number.MAX_VALUE)],
  })
}
