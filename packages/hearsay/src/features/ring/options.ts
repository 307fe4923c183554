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
import type { UnconfirmedState } from '../../node/leave.ts'
import { type Codec, CODEC, type CodecOption, resolveCodec, SchemaCodec } from '../../plugin-api/codec.ts'
import { OperationChannel } from '../../plugin-api/operations.ts'
import { hasParts, type RequestContext } from '../rpc/index.ts'
import type { BalanceOptions, RingOptions, RingState } from './api.ts'
import { type Call, withChain } from './call-chain.ts'
import { MAX_WEIGHT } from './protocol/protocol.ts'
import type { Clears } from './protocol/replication/clears.ts'
import type { ShardCopy } from './protocol/replication/shard-copy.ts'
import { MAX_BACKUPS } from './protocol/replication/view.ts'

type Handler = NonNullable<RingOptions['handle']>

/** The option by which a feature that is built on a ring, such as the sharded map, gives its own {@link Service}. */
export const SERVICE: unique symbol = Symbol('service')

/** Describes a feature that serves its own requests from a ring's encoded copies, instead of `handle` and `state`. */
export interface Service {
  /** The object that the application has opened, such as `sharded map "sessions"`. */
  readonly subject: string
  readonly report: Pick<UnconfirmedState, 'kind' | 'name'>
  readonly maxBytes: () => number
  /** Keeps the shards while no member runs. */
  readonly archive: Archive | undefined
  /** Combines two values that were written on different sides of a partition. Without a result, the later one wins. */
  merge(ours: Uint8Array, theirs: Uint8Array): Uint8Array | undefined
}

/** Some shards of a ring. The times are on the ring's clock. */
export interface SavedShards {
  readonly shards: readonly (readonly [id: number, copy: ShardCopy])[]
  readonly savedAt: number
  readonly clears: Clears
}

/** Where a ring's shards go when the last owner stops. */
export interface Archive {
  /** Resolves with the saved shards, which the archive then no longer has. Leaves them if `isWanted` returns false. */
  load(isWanted: () => boolean): Promise<SavedShards[]>
  save(saved: SavedShards): Promise<void>
  /**
   * Calls `reload` when more shards have been saved, and `freeze` if the process exits without a leave. Returns a function
   * that ends both.
   */
  watch(ring: {
    reload(): void
    freeze(withBackups: boolean): SavedShards | undefined
    isOnlyOwner(): boolean
  }): () => void
}

/** Traces the work of an owner. */
export const HANDLERS: OperationChannel<'hearsay:ring-handle'> = new OperationChannel('hearsay:ring-handle')

/** The `balance` option with its defaults. */
export type BalanceSettings = Readonly<Record<keyof BalanceOptions, number>>

/** The rules for the options of `node.ring()`. */
export const RING_RULES: Rules<RingOptions> = {
  handle: 'function',
  state: withMethods('a Map, or an object with keys(), get(), set() and delete()', 'keys', 'get', 'set', 'delete'),
  merge: 'function',
  backups: integers(0, MAX_BACKUPS),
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

/** The validated options of a ring, with their defaults. */
export interface RingSettings extends Pick<RingOptions, 'state' | 'merge'> {
  readonly name: string
  /** What messages call the ring. */
  readonly subject: string
  /** Names a key in a message. The keys of a service may be secrets, such as session ids. */
  describeKey(key: string): string
  readonly handle:
    | ((chain: readonly Call[], key: string, request: unknown, context: RequestContext) => unknown)
    | undefined
  readonly service: Service | undefined
  /** Undefined if this node keeps no copies. A service keeps them even without backups. */
  readonly backups: number | undefined
  readonly maxBytes: () => number
  readonly concurrent: boolean
  /** Whether a ring without backups encodes a key's state around each request. Custom hooks may be too slow for that. */
  readonly checksState: boolean
  /** Whether the codec can change a state, and the state can be replaced safely after each operation. */
  readonly normalizesState: boolean
  readonly weight: number
  readonly tags: Readonly<Record<string, string>>
  readonly requireQuorum: boolean
  readonly balance: BalanceSettings | undefined
  readonly handoffTimeoutMs: number
  readonly maxWaiting: number
  readonly codecs: Readonly<Record<'request' | 'response' | 'state', Codec<unknown>>>
}

/** Applies the defaults. `options` must already satisfy {@link RING_RULES}. @throws {HearsayError} `ERR_BAD_OPTION` */
export function ringSettings(node: BaseNode, name: string, options: RingOptions, service?: Service): RingSettings {
  const {
    state,
    weight = 1,
    tags = {},
    requireQuorum = false,
    balance = false,
    backups = 0,
    concurrent = false,
  } = options
  const { handle, merge, handoffTimeoutMs = 10_000, maxWaiting = 10_000, codec = 'structured' } = options
  if (merge !== undefined && state === undefined) throw badOption('option "merge" requires the option "state"')
  if (backups > 0 && service === undefined) {
    if (state === undefined) throw badOption('option "backups" requires the option "state"')
    if (concurrent) throw badOption('option "backups" saves each operation by itself, so it excludes "concurrent"')
  }
  const parts = hasParts(codec) && checkOptions(codec, { request: CODEC, response: CODEC, state: CODEC }, 'codec')
  const codecOf = (part: 'request' | 'response' | 'state'): Codec<unknown> =>
    resolveCodec(parts ? (parts[part] ?? 'structured') : (codec as CodecOption))
  const codecs = { request: codecOf('request'), response: codecOf('response'), state: codecOf('state') }
  const hasSchema = codecs.state instanceof SchemaCodec
  const isMap = state !== undefined && isPlainMap(state)
  const isAsync = Object.prototype.toString.call(handle) === '[object AsyncFunction]'
  return {
    name,
    subject: service?.subject ?? `ring "${name}"`,
    describeKey: (key) => (service === undefined ? `key "${key}"` : 'a key'),
    handle: handle && bindContext(withChain(traced(node, name, handle), isAsync)),
    service,
    state: state && bindState(state),
    merge: merge && bindContext(merge),
    backups: backups > 0 || service !== undefined ? backups : undefined,
    maxBytes: service?.maxBytes ?? (() => Number.POSITIVE_INFINITY),
    concurrent,
    checksState: hasSchema || isMap,
    normalizesState:
      isMap && (hasSchema || codecs.state === resolveCodec('json') || codecs.state === resolveCodec('bytes')),
    requireQuorum,
    handoffTimeoutMs,
    maxWaiting,
    weight,
    tags: { ...tags },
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
