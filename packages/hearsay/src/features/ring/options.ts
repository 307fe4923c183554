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
import { MAX_WEIGHT } from '../../core/placement.ts'
import type { BaseNode } from '../../node/base-node.ts'
import { type Codec, CODEC, type CodecOption, resolveCodec, SchemaCodec } from '../../plugin-api/codec.ts'
import { subjectOf } from '../../plugin-api/handle.ts'
import { OperationChannel } from '../../plugin-api/operations.ts'
import { decodeStructured, encodeExact } from '../../plugin-api/structured-codec.ts'
import { hasParts, type RequestContext } from '../rpc/index.ts'
import type { BalanceOptions, RingOptions, RingState } from './api.ts'
import { type Call, withChain } from './call-chain.ts'
import { MAP_PREFIX } from './wire.ts'

type Handler = NonNullable<RingOptions['handle']>

/** Traces the work of an owner. */
export const HANDLERS: OperationChannel<'hearsay:ring-handle'> = new OperationChannel('hearsay:ring-handle')

/** The `balance` option with its defaults. */
export type BalanceSettings = Readonly<Record<keyof BalanceOptions, number>>

/** The rules for the options of `node.ring()`. */
export const RING_RULES: Rules<RingOptions> = {
  handle: 'function',
  state: withMethods('a Map, or an object with keys(), get(), set() and delete()', 'keys', 'get', 'set', 'delete'),
  merge: 'function',
  concurrent: 'boolean',
  weight: numbers(0, MAX_WEIGHT),
  tags: STRING_RECORD,
  requireQuorum: 'boolean',
  balance: ['boolean', 'object'],
  handoffTimeoutMs: TIMEOUT,
  maxWaiting: integers(0),
  codec: CODEC,
  signal: SIGNAL,
}

/** The settings of any open ring, including the ring of a sharded map. */
export interface BaseSettings {
  /** The kind and the name of the object that the application has opened. */
  readonly kind: 'ring' | 'sharded map'
  readonly name: string
  /** How error messages and warnings refer to the ring or the sharded map. */
  readonly subject: string
  readonly weight: number
  readonly tags: Readonly<Record<string, string>>
  readonly requireQuorum: boolean
  readonly handoffTimeoutMs: number
}

/** The validated options of a ring, with their defaults. */
export interface RingSettings extends BaseSettings, Pick<RingOptions, 'state' | 'merge'> {
  readonly handle:
    | ((chain: readonly Call[], key: string, request: unknown, context: RequestContext) => unknown)
    | undefined
  readonly concurrent: boolean
  /** Whether the ring encodes a key's state around each request. Custom hooks may be too slow for that. */
  readonly checksState: boolean
  /** Whether the codec can change a state, and the state can be replaced safely after each operation. */
  readonly normalizesState: boolean
  readonly balance: BalanceSettings | undefined
  readonly maxWaiting: number
  readonly codecs: Readonly<Record<'request' | 'response' | 'state', Codec<unknown>>>
}

/** Applies the defaults to options that already satisfy {@link RING_RULES}. */
export function baseSettings(
  kind: BaseSettings['kind'],
  name: string,
  options: Pick<RingOptions, 'weight' | 'tags' | 'requireQuorum' | 'handoffTimeoutMs'>,
): BaseSettings {
  const { weight = 1, tags = {}, requireQuorum = true, handoffTimeoutMs = 10_000 } = options
  return { kind, name, subject: subjectOf(kind, name), weight, tags: { ...tags }, requireQuorum, handoffTimeoutMs }
}

/** Applies the defaults. `options` must already satisfy {@link RING_RULES}. @throws {HearsayError} `ERR_BAD_OPTION` */
export function ringSettings(node: BaseNode, name: string, options: RingOptions): RingSettings {
  const {
    state,
    handle,
    merge,
    balance = false,
    concurrent = false,
    maxWaiting = 10_000,
    codec = 'structured',
  } = options
  if (name.startsWith(MAP_PREFIX))
    throw badOption(
      `ring "${name}" needs another name, because those that begin with "${MAP_PREFIX}" belong to sharded maps`,
    )
  if (merge !== undefined && state === undefined) throw badOption('option "merge" requires the option "state"')
  const parts = hasParts(codec) && checkOptions(codec, { request: CODEC, response: CODEC, state: CODEC }, 'codec')
  const codecOf = (part: 'request' | 'response' | 'state'): Codec<unknown> =>
    resolveCodec(parts ? (parts[part] ?? 'structured') : (codec as CodecOption))
  const codecs = { request: codecOf('request'), response: codecOf('response'), state: codecOf('state') }
  // A state is used in place, so a lost class would go unnoticed until the key moves to another member.
  if (codecs.state === resolveCodec('structured')) codecs.state = { encode: encodeExact, decode: decodeStructured }
  const hasSchema = codecs.state instanceof SchemaCodec
  const isMap = state !== undefined && isPlainMap(state)
  const isAsync = Object.prototype.toString.call(handle) === '[object AsyncFunction]'
  return {
    ...baseSettings('ring', name, options),
    requireQuorum: options.requireQuorum ?? (state !== undefined && merge === undefined),
    handle: handle && bindContext(withChain(traced(node, name, handle), isAsync)),
    state: state && bindState(state),
    merge: merge && bindContext(merge),
    concurrent,
    checksState: hasSchema || isMap,
    normalizesState:
      isMap && (hasSchema || codecs.state === resolveCodec('json') || codecs.state === resolveCodec('bytes')),
    maxWaiting,
    balance: balance === false ? undefined : balanceSettings(balance === true ? {} : balance),
    codecs,
  }
}

function isPlainMap(state: RingState<unknown>): boolean {
  return Object.getPrototypeOf(state) === Map.prototype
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
  if (isPlainMap(state)) return state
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
