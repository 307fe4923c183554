import { ByteWriter, VarintReader, WireError } from 'hearsay-common'
import { type Addresses, BYTES, type Field, FLAG, list, optional, record, TEXT, UINT } from '../../core/fields.ts'
import { DATACENTER_NAME, NODE_DESCRIPTION, type NodeDescription, SERVICE, type Service } from '../catalog/index.ts'
import type { Datacenter, DatacenterState } from './api.ts'

/**
 * The RPC methods of a gateway. `list` is served only in the LAN pool; the other methods are served in both the LAN and
 * WAN pools.
 */
export const METHODS = {
  ping: 'hearsay.federation.ping',
  pull: 'hearsay.federation.pull',
  call: 'hearsay.federation.call',
  list: 'hearsay.federation.list',
} as const

/** The service name that gateways register in their datacenter's catalog. */
export const GATEWAY_SERVICE = 'hearsay-gateway'
/** In strict mode, only a member whose certified name begins with this is a gateway. */
export const GATEWAY_PREFIX = 'hearsay-gateway-'
/** The maximum number of datacenters that a gateway tracks. */
export const MAX_DATACENTERS = 512
/** The maximum number of entries in one {@link Chunk}. */
export const MAX_CHUNK_ENTRIES = 4096
/** The maximum number of items in {@link Pulled.witnesses}. */
export const MAX_WITNESSES = 8

/** A part of a datacenter's catalog. */
export interface Scope {
  readonly datacenter: string
  /** The service name, in lowercase. Empty for all services. */
  readonly service: string
  /** Whether the scope is limited to services that have an instance with `replicate: true`. */
  readonly isReplicated: boolean
}

/**
 * A reader's position in a change feed. `epoch` identifies the feed. `base` is the feed's sequence number at the time
 * when the reader last started reading from the beginning.
 */
export interface Cursor {
  readonly epoch: string
  readonly sequence: number
  readonly base: number
}

/**
 * Asks for the changes after a cursor, and waits up to `waitMs` for a change. `ageMs` is the age of the data that the
 * caller already has.
 */
export interface Pull {
  readonly scope: Scope
  readonly cursor: Cursor
  readonly waitMs: number
  readonly ageMs?: number | undefined
  readonly witnesses?: readonly string[] | undefined
}

/**
 * A change to one service instance. If `id` is empty, the change applies to a catalog node instead. An entry with
 * neither `node` nor `service` is a deletion.
 */
export interface Entry {
  readonly nodeName: string
  readonly id: string
  readonly node?: NodeDescription | undefined
  readonly service?: Service | undefined
}

/**
 * A batch of encoded entries. `isReset` marks the start of a snapshot, which replaces all earlier entries. The receiver
 * buffers chunks until one arrives without `hasMore`.
 */
export interface Chunk {
  readonly cursor: Cursor
  readonly isReset: boolean
  readonly hasMore: boolean
  readonly entries: readonly Uint8Array[]
}

/**
 * The response to a {@link Pull}. `heldMs` is how long the gateway held the request before responding. `ageMs` is the
 * age of the gateway's copy.
 */
export interface Pulled extends Chunk {
  readonly heldMs: number
  readonly ageMs: number
  /**
   * A sample of the members in the gateway's datacenter. Callers include this list in later requests. A restarted
   * gateway uses the list to check whether it has rejoined its cluster.
   */
  readonly witnesses?: readonly string[] | undefined
}

/** A request for a handler of `federation.handle()`. */
export interface Call {
  readonly datacenter: string
  readonly method: string
  readonly payload: Uint8Array
  readonly timeoutMs: number
  readonly idempotent: boolean
  readonly witnesses?: readonly string[] | undefined
}

/** The response or error from a user's handler. The wrapper distinguishes handler errors from gateway errors. */
export interface Outcome {
  readonly gateway: string
  readonly payload: Uint8Array
  readonly error?: { readonly code: string; readonly message: string } | undefined
}

/** Converts a value to and from an rpc payload. `decode` throws `WireError`. */
export interface PayloadCodec<T> {
  encode(value: T): Uint8Array
  decode(bytes: Uint8Array): T
}

const STATES: readonly DatacenterState[] = ['syncing', 'current', 'stale', 'expired']
const STATE: Field<DatacenterState> = {
  write: (sink, state) => sink.byte(STATES.indexOf(state)),
  read: (reader, addresses) => STATES[UINT.read(reader, addresses)] ?? 'syncing',
}
/** A duration, sent in microseconds. */
const MS: Field<number> = {
  write: (sink, ms, addresses) => UINT.write(sink, Math.max(0, Math.round(1000 * ms)), addresses),
  read: (reader, addresses) => UINT.read(reader, addresses) / 1000,
}
const KIB = 1024
const NAME = textThat((text) => text.length <= KIB)
const ERROR_TEXT = textThat((text) => text.length <= 4 * KIB)
const CURSOR = record<Cursor>({ epoch: NAME, sequence: UINT, base: UINT })
const SCOPE = record<Scope>({ datacenter: NAME, service: NAME, isReplicated: FLAG })
const WITNESSES = optional(list(NAME, MAX_WITNESSES))

/** The payload of `pull`. */
export const PULL: PayloadCodec<Pull> = codecOf(
  record<Pull>({ scope: SCOPE, cursor: CURSOR, waitMs: MS, ageMs: optional(MS), witnesses: WITNESSES }),
  64 * KIB,
)
/** The response to `pull`. */
export const PULLED: PayloadCodec<Pulled> = codecOf(
  record<Pulled>({
    cursor: CURSOR,
    isReset: FLAG,
    hasMore: FLAG,
    entries: list(BYTES, MAX_CHUNK_ENTRIES),
    heldMs: MS,
    ageMs: MS,
    witnesses: WITNESSES,
  }),
  256 * KIB,
)
/** An item of {@link Chunk.entries}. */
export const ENTRY: PayloadCodec<Entry> = codecOf(
  record<Entry>({ nodeName: NAME, id: NAME, node: optional(NODE_DESCRIPTION), service: optional(SERVICE) }),
  128 * KIB,
)
/** The payload of `call`. */
export const CALL: PayloadCodec<Call> = codecOf(
  record<Call>({
    datacenter: NAME,
    method: NAME,
    payload: BYTES,
    timeoutMs: MS,
    idempotent: FLAG,
    witnesses: WITNESSES,
  }),
  (KIB + 64) * KIB,
)
/** The response to `call`. */
export const OUTCOME: PayloadCodec<Outcome> = codecOf(
  record<Outcome>({
    gateway: NAME,
    payload: BYTES,
    error: optional(record({ code: ERROR_TEXT, message: ERROR_TEXT })),
  }),
  16 * KIB * KIB,
)
/**
 * The response to `list`. The local datacenter comes first, and is marked `syncing` while the list may be incomplete.
 */
export const DATACENTERS: PayloadCodec<readonly Datacenter[]> = codecOf(
  list(
    record<Datacenter>({
      name: textThat((text) => DATACENTER_NAME.test(text)),
      isLocal: FLAG,
      state: STATE,
      ageMs: optional(MS),
      rttMs: optional(MS),
      gateways: list(NAME, 65_536),
    }),
    MAX_DATACENTERS + 1,
  ),
  KIB * KIB,
)

/** Returns a key that is unique to a scope. */
export function keyOf({ datacenter, service, isReplicated }: Scope): string {
  return `${datacenter}/${Number(isReplicated)}/${service}`
}

function textThat(isValid: (text: string) => boolean): Field<string> {
  return {
    ...TEXT,
    read(reader, addresses) {
      const text = TEXT.read(reader, addresses)
      if (isValid(text)) return text
      throw new WireError('ERR_MALFORMED', 'a federation message has an invalid or oversized text')
    },
  }
}

function codecOf<T>(field: Field<T>, maxBytes: number): PayloadCodec<T> {
  const addresses = {} as Addresses // no field holds a peer id
  return {
    encode(value) {
      const writer = new ByteWriter()
      field.write(writer, value, addresses)
      return writer.toBytes()
    },
    decode(bytes) {
      if (bytes.length > maxBytes)
        throw new WireError('ERR_TOO_LARGE', `a federation message exceeds ${maxBytes} bytes`)
      return field.read(new VarintReader(bytes), addresses)
    },
  }
}
