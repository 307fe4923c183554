import type { StoreDifference } from 'hearsay'
import type { crdt, payloads, store } from 'hearsay/plugins'
import {
  type Aggregate,
  BoundedCounter,
  type Coordinate,
  createNode,
  type EscrowResult,
  type Gauge,
  HearsayError,
  type HearsayErrorCode,
  type HearsayNode,
  type JoinResult,
  type LeaveResult,
  type Member,
  type MemberStatus,
  type MessageTrace,
  type NodeEvent,
  type NodeOptions,
  type NodeStats,
  type NodeWarning,
  type OpenStoreOptions,
  OrMap,
  type Partition,
  type PartitionView,
  PnCounter,
  type ReplicatedStore,
  type ReplicatedValue,
  type SendResult,
  type SharedPayload,
  type StoredChange,
  type StoredEntry,
  type StoreInfo,
  type StoreSession,
  type UserEventDelivery,
} from '../../../packages/hearsay/src/index.ts'
import type { LinkChange, PartitionSettings } from '../../../packages/hearsay/src/features/partition/partition-api.ts'
import { type VirtualNetwork, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'

type DataNode = HearsayNode<ReturnType<typeof crdt | typeof payloads | typeof store>[]>

// This file is only compiled. It passes if it has no type errors.

/** True only if the two types are identical, so both widening and narrowing are detected. */
type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false
function same<A, B>(_proof: Same<A, B>): void {}

type Options = Parameters<typeof createNode<[]>>[0]
type EventOf<T extends NodeEvent['type']> = Extract<NodeEvent, { readonly type: T }>

same<Options, NodeOptions<[]> | undefined>(true)
same<ReturnType<typeof createNode<[]>>, Promise<HearsayNode>>(true)
same<NodeOptions['join'], string | readonly string[] | undefined>(true)
same<NodeOptions['key'], string | Uint8Array | readonly (string | Uint8Array)[] | undefined>(true)
same<NodeOptions['profile'], 'lan' | 'wan' | 'local' | undefined>(true)
same<NodeOptions['dialect'], 'serf' | 'memberlist' | 'alertmanager' | undefined>(true)
same<NodeOptions['tags'], Readonly<Record<string, string>> | undefined>(true)
same<NodeOptions['partition'], PartitionSettings | undefined>(true)
same<Pick<PartitionSettings, 'expected'>, { readonly expected: number }>(true)
same<MemberStatus, 'alive' | 'suspect' | 'leaving' | 'left' | 'failed'>(true)
same<ReturnType<HearsayNode['coordinate']>, Coordinate | undefined>(true)
same<ReturnType<HearsayNode['rtt']>, number | undefined>(true)
same<EventOf<'suspect'>['from'], string>(true)
same<EventOf<'event'>['event'], UserEventDelivery>(true)
same<EventOf<'gap'>['missed'], number>(true)
same<ReturnType<typeof virtualNetwork<[]>>, VirtualNetwork>(true)
const virtualNode = (net: VirtualNetwork) => net.createNode()
same<ReturnType<typeof virtualNode>, Promise<HearsayNode>>(true)

/** The public types of a node's members. */
export function methods(node: HearsayNode): void {
  const disposable: AsyncDisposable = node
  same<ReturnType<HearsayNode['ready']>, Promise<void>>(true)
  same<ReturnType<HearsayNode['members']>, readonly Member[]>(true)
  same<ReturnType<HearsayNode['member']>, Member | undefined>(true)
  same<ReturnType<HearsayNode['sendEvent']>, SendResult>(true)
  same<ReturnType<HearsayNode['join']>, Promise<JoinResult>>(true)
  same<ReturnType<HearsayNode['leave']>, Promise<LeaveResult>>(true)
  const stats = node.stats()
  same<typeof stats, NodeStats>(true)
  same<ReturnType<HearsayNode['trace']>, Promise<MessageTrace>>(true)
  same<ReturnType<DataNode['share']>, Promise<SharedPayload>>(true)
  same<ReturnType<DataNode['fetch']>, Promise<SharedPayload>>(true)
  same<ReturnType<HearsayNode['aggregate']>, Gauge>(true)
  same<ReturnType<HearsayNode['aggregates']>, ReadonlyMap<string, Aggregate>>(true)
  same<HearsayNode['partition'], Partition | undefined>(true)
  same<Partition['view'], PartitionView>(true)
  same<PartitionView['quorumStatus'], 'forming' | 'majority' | 'minority'>(true)
  same<PartitionView['missing'], readonly string[]>(true)
  same<Member['tags'], Readonly<Record<string, string>>>(true)
  void disposable
}

/** A CRDT handle has the type of its class. */
export async function values(node: DataNode): Promise<void> {
  await using stock = node.crdt('stock', BoundedCounter)
  same<typeof stock, ReplicatedValue<BoundedCounter>>(true)
  same<typeof stock.value.take, (amount?: number) => EscrowResult>(true)
  stock.on('change', (counter) => same<typeof counter, BoundedCounter>(true))
  for await (const counter of stock.changes()) same<typeof counter, BoundedCounter>(true)
  same<number, ReturnType<typeof likes>>(true)
  function likes(): number {
    return node.crdt('pages', OrMap).value.at('home', PnCounter).value
  }
}

/** A store accepts and returns both text and bytes. */
export async function stores(node: DataNode): Promise<void> {
  const options: OpenStoreOptions = { policy: 'read-only-minority', conflicts: { 'carts/': 'all' }, periodMs: 500 }
  await using store = await node.store('inventory', options)
  same<typeof store, ReplicatedStore>(true)
  same<ReturnType<typeof store.get>, StoredEntry | undefined>(true)
  same<StoredEntry['text'], string>(true)
  same<StoredEntry['value'], Uint8Array>(true)
  same<Parameters<typeof store.set>[1], string | Uint8Array>(true)
  for await (const change of store.watch('stock/', { since: store.version })) same<typeof change, StoredChange>(true)
  same<ReturnType<DataNode['stores']>, readonly StoreInfo[]>(true)
  same<ReturnType<typeof store.compare>, Promise<StoreDifference>>(true)
  const session: StoreSession = node.isClosed ? store.session() : store.session('token')
  await session.ready({ signal: AbortSignal.timeout(1000) })
  same<typeof session.token, string>(true)
}

/** The argument types of listeners. */
export function listeners(node: HearsayNode): void {
  node.on('join', (...args) => same<typeof args, [member: Member]>(true))
  node.on('suspect', (...args) => same<typeof args, [member: Member, from: string]>(true))
  node.on('event', (event) => same<typeof event, UserEventDelivery>(true))
  node.on('event', ({ payload }) => same<typeof payload, Uint8Array>(true))
  node.on('conflict', (_member, claimant) => same<typeof claimant, string>(true))
  node.on('partition', (view) => same<typeof view, PartitionView>(true))
  node.on('linkBroken', (...args) => same<typeof args, [link: LinkChange]>(true))
  node.on('health', (score) => same<typeof score, number>(true))
  node.once('warning', (warning) => same<typeof warning, NodeWarning>(true))
}

/** Events form a discriminated union. */
export async function iteration(node: HearsayNode): Promise<void> {
  for await (const event of node.events({ types: ['join'] })) {
    same<typeof event, NodeEvent>(true)
    if (event.type === 'event') same<typeof event.event, UserEventDelivery>(true)
    else if (event.type === 'gap') same<typeof event.missed, number>(true)
    else if (event.type === 'join') same<typeof event.member, Member>(true)
  }
}

/** A gauge accepts a number or a function, yields aggregates and is disposable. */
export async function gauges(gauge: Gauge): Promise<void> {
  same<Parameters<Gauge['set']>, [value: number | (() => number | undefined)]>(true)
  same<Gauge['latest'], Aggregate | undefined>(true)
  for await (const result of gauge) same<typeof result, Aggregate>(true)
  const disposable: AsyncDisposable = gauge
  void disposable
}

/** A node is async-disposable, and errors have a typed code. */
export async function lifecycle(): Promise<HearsayErrorCode | undefined> {
  try {
    const node = await createNode({ name: 'a', join: ['127.0.0.1:7946'], tags: { role: 'web' } })
    await node[Symbol.asyncDispose]()
  } catch (error) {
    if (error instanceof HearsayError) return error.code
  }
  return undefined
}
