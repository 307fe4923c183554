import { ByteWriter, encodeUtf8 } from 'hearsay-common'
import type { Env, PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { Message } from '../../../packages/hearsay/src/core/message.ts'
import { encodeRecord as encodeEntry, keyOf } from '../../../packages/hearsay/src/features/catalog/entries.ts'
import { catalog, type CatalogApi } from '../../../packages/hearsay/src/features/catalog/index.ts'
import {
  CATALOG_PROTOCOL,
  CATALOG_TAGS,
  type CatalogMessage,
  type Delta,
} from '../../../packages/hearsay/src/features/catalog/protocol/protocol.ts'
import { signDelta } from '../../../packages/hearsay/src/features/catalog/protocol/signed-deltas.ts'
import { toService } from '../../../packages/hearsay/src/features/catalog/records.ts'
import { store, type StoreApi } from '../../../packages/hearsay/src/features/store/index.ts'
import { storeWireId } from '../../../packages/hearsay/src/features/store/protocol/multiplexed-store.ts'
import { STORE_PROTOCOL } from '../../../packages/hearsay/src/features/store/protocol/protocol.ts'
import { withChecksum } from '../../../packages/hearsay/src/core/record-checksum.ts'
import {
  STORE_TAGS,
  type StoreMessage,
} from '../../../packages/hearsay/src/features/store/protocol/replica/messages.ts'
import { RecordSignatures } from '../../../packages/hearsay/src/features/store/protocol/replica/record-signatures.ts'
import {
  decodeRecord,
  type EncodedRecord,
  encodeRecord,
  type StoreRecord,
} from '../../../packages/hearsay/src/features/store/protocol/replica/record.ts'
import type { Version } from '../../../packages/hearsay/src/features/store/protocol/replica/version.ts'
import type { Plugin, PluginContext, ProtocolPeers } from '../../../packages/hearsay/src/node/plugin.ts'
import { wrap } from '../whole-node/wrap.ts'

/** Every value, key, service name and address that an attack invents contains this text. */
export const FORGED = 'forged'

/** An attacker's access to one protocol of its node. */
interface Tap<M> {
  /** A context for the real plugin, which keeps working. */
  readonly context: PluginContext
  /** Sends a message to the named members. Default: all. */
  readonly send: (message: M, to?: readonly string[]) => void
}

function tap<M extends Message>(
  context: PluginContext,
  protocolId: number,
  onReceived: (message: M) => void,
  rewrite: (message: M) => M = (message) => message,
): Tap<M> {
  let mounted: { readonly env: Env; readonly peers: ProtocolPeers } | undefined
  const mount: PluginContext['mount'] = (protocol, create, options) => {
    if (protocol.id !== protocolId) return context.mount(protocol, create, options)
    const createTapped: typeof create = (env, peers) => {
      mounted = { env: env as unknown as Env, peers }
      const layer = create(env, peers)
      wrap(mounted.env, 'send', (send, to, message, channel) => send(to, rewrite(message as M), channel))
      wrap(layer as { onMessage(from: PeerId, message: Message): void }, 'onMessage', (onMessage, from, message) => {
        onReceived(message as M)
        onMessage(from, message)
      })
      return layer
    }
    return context.mount(protocol, createTapped, options)
  }
  const send = (message: M, to?: readonly string[]): void => {
    const { env, peers } = mounted as NonNullable<typeof mounted>
    const targets = to?.flatMap((name) => peers.peerOf(name) ?? []) ?? peers.sample(peers.liveCount)
    context.run(() => {
      for (const peer of targets) env.send(peer, message, 'connection')
    })
  }
  return { context: { ...context, mount }, send }
}

/**
 * The attacks on a key. Without strict mode, each changes what the other members read. In strict mode, none does.
 *
 * - `unsigned`: a later value without a signature.
 * - `impersonate`: a later value that names the key's last writer, and is signed by the attacker.
 * - `alter`: a later value with the signature of the last write.
 * - `move`: the last write, under the key with {@link FORGED} appended.
 * - `strip`: the last write as a deletion.
 * - `rollback`: the first write that the attacker saw, with a causal context that covers the later ones.
 * - `quarantine`: a notice that the key was deleted long ago.
 */
export const STORE_ATTACKS = ['unsigned', 'impersonate', 'alter', 'move', 'strip', 'rollback', 'quarantine'] as const

/** The methods that {@link storeForger} adds to a node. */
export interface StoreForger {
  /** Attacks a key of which this node has received a record, at the named members. Default: all. */
  forgeRecord(store: string, key: string, attack: (typeof STORE_ATTACKS)[number], to?: readonly string[]): void
  /** Returns the records of a key that this node has received, oldest first. */
  receivedRecords(store: string, key: string): readonly EncodedRecord[]
  /** Pushes any record. With `writer`, this node signs it under that name first, if it is in strict mode. */
  pushRecord(
    store: string,
    record: StoreRecord,
    options?: { writer?: string; to?: readonly string[] | undefined },
  ): void
  /** Pushes records as they are, in one message. */
  pushRecords(store: string, records: readonly EncodedRecord[], to: readonly string[]): void
  /** From now on, tells each peer that asks that every write of every clock was deleted long ago. */
  poisonHistory(): void
}

/** Replaces the store plugin with one that also forges records. The node must open the stores that it attacks. */
export function storeForger(): Plugin<StoreApi & StoreForger> {
  return {
    name: 'store',
    setup(context) {
      type Addressed = StoreMessage & { readonly store: number; readonly status: number }
      const received = new Map<string, EncodedRecord[]>()
      let isPoisoning = false
      const onReceived = (message: Addressed): void => {
        for (const bytes of 'records' in message ? message.records : []) {
          const record = decodeRecord(bytes.slice())
          const id = `${message.store} ${record.key}`
          received.set(id, [received.get(id)?.[0] ?? record, record])
        }
      }
      const poison = (message: Addressed): Addressed =>
        isPoisoning && message.tag === STORE_TAGS.summary && message.history !== undefined
          ? { ...message, history: { ...message.history, settled: allDeleted() } }
          : message
      const tapped = tap(context, STORE_PROTOCOL.id, onReceived, poison)
      const send = (name: string, message: StoreMessage, to?: readonly string[]): void =>
        tapped.send({ ...message, store: storeWireId(name), status: 0 }, to)
      const forger: StoreForger = {
        receivedRecords: (name, key) => received.get(`${storeWireId(name)} ${key}`) ?? [],
        poisonHistory: () => void (isPoisoning = true),
        pushRecords: (name, records, to) =>
          send(
            name,
            { tag: STORE_TAGS.push, requestId: 0, forwarding: 1, records: records.map(({ bytes }) => bytes) },
            to,
          ),
        pushRecord(name, record, { writer, to } = {}) {
          const signatures =
            writer === undefined ? undefined : context.trust && new RecordSignatures(context.trust, name, writer)
          const { bytes } = signatures?.sign([signatures.adopt(record)])[0] ?? encodeRecord(record)
          send(name, { tag: STORE_TAGS.push, requestId: 0, forwarding: 1, records: [bytes] }, to)
        },
        forgeRecord(name, key, attack, to) {
          const [first, last] = forger.receivedRecords(name, key)
          if (first === undefined || last === undefined) return
          const genuine = last.versions[0] as Version
          const stamp = { ...genuine.stamp, wallMs: genuine.stamp.wallMs + 1 }
          const value = encodeUtf8(FORGED)
          const later = (change: Partial<Version>): StoreRecord => ({
            ...last,
            versions: [{ ...genuine, stamp, ...change }],
            seen: [stamp],
          })
          const push = (record: StoreRecord): void => forger.pushRecord(name, record, { to })
          if (attack === 'unsigned') push(later({ value, proof: undefined }))
          else if (attack === 'impersonate')
            forger.pushRecord(name, later({ value }), { writer: genuine.proof?.writer ?? '', to })
          else if (attack === 'alter') push(later({ value }))
          else if (attack === 'move') push({ ...last, key: key + FORGED })
          else if (attack === 'strip') push(later({ value: undefined }))
          else if (attack === 'rollback') push({ ...first, keepsAll: true, seen: [...first.seen, ...last.seen] })
          else send(name, { tag: STORE_TAGS.obsolete, keys: [{ key, id: last.id }] }, to)
        },
      }
      return { ...store().setup(tapped.context), ...forger }
    },
  }
}

/** Returns a deletion history that covers all writes. */
function allDeleted(): Uint8Array {
  const out = new ByteWriter()
  for (const number of [2 ** 47, 2 ** 47, 0]) out.integer(number)
  return withChecksum(out)
}

/**
 * The attacks on a member's catalog entries. Without strict mode, each changes what the other members list, at least
 * until the owner refutes it. In strict mode, none does.
 *
 * - `add`: a service named {@link FORGED}, without a signature.
 * - `impersonate`: the same, signed by the attacker.
 * - `alter`: the same, with a signature that the owner made for another change.
 * - `wipe`: an empty snapshot.
 * - `freeze`: a version far ahead, after which the owner's changes look old.
 */
export const CATALOG_ATTACKS = ['add', 'impersonate', 'alter', 'wipe', 'freeze'] as const

/** The methods that {@link catalogForger} adds to a node. */
export interface CatalogForger {
  /** Attacks the entries of a member, at the named members. Default: all. */
  forgeEntries(owner: string, attack: (typeof CATALOG_ATTACKS)[number], to?: readonly string[]): void
  /** Returns the last 100 deltas of a member that this node has received. */
  receivedDeltas(owner: string): readonly Delta[]
  sendToCatalog(message: CatalogMessage, to?: readonly string[]): void
}

/** Use it in place of the catalog plugin. It also forges the entries of other members. */
export function catalogForger(): Plugin<CatalogApi & CatalogForger> {
  return {
    name: 'catalog',
    setup(context) {
      const received = new Map<number, readonly Delta[]>()
      const tapped = tap<CatalogMessage>(context, CATALOG_PROTOCOL.id, (message) => {
        for (const delta of 'deltas' in message ? message.deltas : [])
          received.set(delta.owner, [...(received.get(delta.owner) ?? []).slice(-99), delta])
      })
      const instanceOf = (name: string): number => Number.parseInt(context.node.member(name)?.instance ?? '0', 16)
      const forger: CatalogForger = {
        receivedDeltas: (name) => received.get(instanceOf(name)) ?? [],
        sendToCatalog: tapped.send,
        forgeEntries(name, attack, to) {
          const known = forger.receivedDeltas(name)
          const since = Math.max(0, ...known.map(({ latest }) => latest))
          const version = since + (attack === 'freeze' ? 1_000_000 : 1)
          const [, json] = encodeEntry({ kind: 'service', node: name, service: toService({ name: FORGED }) })
          const entries = [{ key: keyOf(name, FORGED), version, value: encodeUtf8(json) }]
          let delta: Delta = { owner: instanceOf(name), since, version, floor: 0, latest: version, entries }
          if (attack === 'impersonate' && context.trust !== undefined) delta = signDelta(context.trust, delta)
          else if (attack === 'alter') delta = { ...known.findLast(({ signature }) => signature), ...delta }
          else if (attack === 'wipe') delta = { ...delta, since: 0, floor: version, entries: [] }
          else if (attack === 'freeze') delta = { ...delta, entries: [] }
          tapped.send({ tag: CATALOG_TAGS.push, deltas: [delta] }, to)
        },
      }
      return { ...catalog().setup(tapped.context), ...forger }
    },
  }
}
