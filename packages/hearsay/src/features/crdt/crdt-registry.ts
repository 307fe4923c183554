import { badOption, choices, HearsayError, SIGNAL } from 'hearsay-common'
import { forkSignal } from 'hearsay-common/io'
import type { PeerId } from '../../core/env.ts'
import type { Drain } from '../../node/leave.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { alreadyOpen, checkOpening, handleContext, subjectOf } from '../../plugin-api/handle.ts'
import { defaultFolder, namedFolder } from '../../plugin-api/replica-folder.ts'
import { storedCopies } from '../../plugin-api/stored-copies/index.ts'
import { HybridClock } from '../../replication/clocks/hybrid-clock.ts'
import { overlay } from '../../replication/overlay/index.ts'
import { PLUMTREE_PROTOCOL } from '../../replication/overlay/protocol/plumtree/protocol.ts'
import { mountTree } from '../../replication/overlay/tree.ts'
import { rendezvous } from '../../replication/rendezvous/index.ts'
import type { Finding } from '../../transport/ports.ts'
import { partition } from '../partition/index.ts'
import { LateFolder } from './late-folder.ts'
import { verifyChanges } from './protocol/changes.ts'
import { CrdtReplicator } from './protocol/crdt-replicator.ts'
import { CRDT_PROTOCOL } from './protocol/protocol.ts'
import type { Crdt, CrdtState } from './protocol/types/crdt.ts'
import type { CrdtOptions, DurableCrdtOptions, OpenCrdtOptions, ReplicatedValue } from './replicated-value.ts'
import { SharedReplica, type UntypedSharedReplica } from './shared-replica.ts'
import { ValueFolder } from './value-folder.ts'
import { clockSkewWarning, rejectedFinding, unavailableError } from './value-reports.ts'

/**
 * The broadcast tree protocol for CRDT deltas. It is separate from pub/sub, so deltas neither depend on pub/sub nor
 * queue behind it.
 */
const CRDT_TREE: typeof PLUMTREE_PROTOCOL = {
  ...PLUMTREE_PROTOCOL,
  id: 13,
  name: 'crdt_tree',
  version: CRDT_PROTOCOL.version,
}

/** Opens, tracks and closes the CRDTs of one node. */
export class CrdtRegistry {
  readonly #context: PluginContext
  readonly #replicator: CrdtReplicator
  /** The newest replica of each name. */
  readonly #current = new Map<string, UntypedSharedReplica>()
  /** The replicas that are open or closing, by id. */
  readonly #all = new Map<string, UntypedSharedReplica>()
  /** For each name, the latest `openDurable` call that is still in progress. The promises never reject. */
  readonly #opening = new Map<string, Promise<unknown>>()
  #hasJoined = false
  #isDraining = false

  constructor(context: PluginContext) {
    this.#context = context
    const { host, settings, membership, trust: signatures } = context
    const discovery = context.use(rendezvous())
    context.use(storedCopies)
    const tree = mountTree(context, CRDT_TREE, { rebuilds: 'once-used' })
    if (signatures) tree.layer.accepts = (from, payload) => verifyChanges(signatures, membership.nameOf(from), payload)
    const clock = new HybridClock(() => host.wallClock(), { node: host.random() })
    const ports = { broadcasts: tree.layer, rendezvous: discovery.layer, signatures, hasJoined: () => this.#hasJoined }
    const values = context.mount(
      CRDT_PROTOCOL,
      (env, members) => {
        const isNearby = (peer: PeerId): boolean =>
          members.locationOf(peer).region === members.locationOf(env.self).region
        const isMember = (node: string): boolean => members.neighbors.some((peer) => membership.nameOf(peer) === node)
        const incompatible = (): string[] => [...members.incompatible, ...discovery.peers.incompatible]
        return new CrdtReplicator(env, settings.name, clock, { ...ports, members, isNearby, isMember, incompatible })
      },
      { listensTo: [tree, discovery] },
    )
    const replicator = values.layer
    this.#replicator = replicator
    values.on('value-changed', ({ name }) => this.#current.get(name)?.onChange())
    values.on('value-published', ({ name }) => this.#current.get(name)?.onPublished())
    values.on('value-ready', ({ name }) => this.#current.get(name)?.onCaughtUp())
    values.on('value-unavailable', ({ name, problem }) =>
      this.#current.get(name)?.onCaughtUp(unavailableError(name, problem)),
    )
    values.on('value-clock-skew', ({ name, aheadMs }) => context.warn(clockSkewWarning(name, aheadMs)))
    values.on('value-closed', ({ replica, failure }) => this.#all.get(replica)?.onClosed(failure))
    values.on('value-rejected', (event) => {
      const peer = membership.addressOf(event.peer)
      const { code, message } = rejectedFinding(event.name, peer, event)
      context.warn({ code, message, peer, subject: subjectOf('crdt', event.name) })
    })
    context.use(partition()).partition?.healWith({
      get progress() {
        return replicator.healingProgress
      },
      restart: () => context.run(() => replicator.verify()),
      resume: () => {}, // the replicator retries on its own
    })
  }

  /** Call when the node has joined its cluster. */
  onMemberGone(): void {
    for (const { siblings } of this.#current.values()) siblings.onMemberGone()
  }

  onJoined(): void {
    this.#hasJoined = true
    this.#context.run(() => this.#replicator.onJoined())
  }

  /** Implements `node.crdt` for a value in memory, or in the data directory. */
  open<S extends CrdtState<S>, Api>(name: string, type: Crdt<S, Api>, options: OpenCrdtOptions): ReplicatedValue<Api> {
    this.#check(name, type, options)
    const current = this.#current.get(name)
    if (current?.isOpen === true) {
      if (options.durable === false && current.folder !== undefined)
        throw alreadyOpen('crdt', name, `in the folder ${current.folder.path}`)
      return this.#openHandle(name, type, options, undefined)
    }
    if (this.#opening.has(name))
      throw new HearsayError('ERR_BUSY', `value "${name}" is being read from its folder: await that call first`)
    const context = handleContext(this.#context, 'crdt', name)
    const place = options.durable === false ? undefined : defaultFolder(context, 'crdts', name, type.kind)
    return this.#openHandle(name, type, options, place && new LateFolder(context, place, name, type, current?.released))
  }

  /**
   * Implements `node.crdt` for a durable value. Calls with the same name are queued, so that they do not compete for
   * the folder's lock.
   */
  async openDurable<S extends CrdtState<S>, Api>(
    name: string,
    type: Crdt<S, Api>,
    options: DurableCrdtOptions,
  ): Promise<ReplicatedValue<Api>> {
    this.#check(name, type, options)
    if (options.durable === '') throw badOption('durable must be the path of a folder')
    const opening = Promise.resolve(this.#opening.get(name)).then(() => this.#openFolder(name, type, options))
    const turn = opening.catch(() => {})
    this.#opening.set(name, turn)
    try {
      return await opening
    } finally {
      if (this.#opening.get(name) === turn) this.#opening.delete(name)
    }
  }

  /** Hands each value's state to a peer. Includes values that are already closing. */
  async drain({ signal, report }: Drain): Promise<void> {
    this.#isDraining = true
    const drain = async (shared: UntypedSharedReplica): Promise<void> => {
      shared.drain(forkSignal(signal))
      const state = await shared.result
      if (state !== undefined) report(state)
    }
    await Promise.all([...this.#all.values()].map(drain))
  }

  /** Closes all values without a handover. Their pending deltas are broadcast and saved. */
  abort(): void {
    this.#isDraining = true
    for (const shared of [...this.#all.values()]) shared.abort()
  }

  /** Resolves when all folders are unlocked. */
  async released(): Promise<void> {
    await Promise.all([...this.#opening.values(), ...[...this.#all.values()].map(({ released }) => released)])
  }

  findings(): Finding[] {
    const { membership } = this.#context
    const rejected = this.#replicator.problems().map((problem) => {
      const peer = membership.nameOf(problem.peer) ?? membership.addressOf(problem.peer)
      return rejectedFinding(problem.name, peer, problem)
    })
    const stranded = [...this.#current.values()].flatMap(({ finding }) => finding ?? [])
    return [...rejected, ...stranded]
  }

  #check<S extends CrdtState<S>>(name: string, type: Crdt<S, unknown>, options: CrdtOptions): void {
    checkOpening<CrdtOptions & { readonly durable?: string | false }>(this.#context, { kind: 'crdt', name }, options, {
      signal: SIGNAL,
      durable: ['string', choices(false)],
    })
    if (this.#isDraining) throw new HearsayError('ERR_CLOSED', 'the node is leaving')
    if (typeof type !== 'function' || typeof type.kind !== 'string' || typeof type.State !== 'function')
      throw badOption('the type of a value must be a CRDT class, such as GCounter')
  }

  async #openFolder<S extends CrdtState<S>, Api>(
    name: string,
    type: Crdt<S, Api>,
    options: DurableCrdtOptions,
  ): Promise<ReplicatedValue<Api>> {
    const path = this.#context.host.files.resolve(options.durable)
    const current = this.#current.get(name)
    if (current?.isOpen === true) {
      if (current.folder?.path === path) return this.#openHandle(name, type, options, undefined)
      const place = current.folder === undefined ? 'in memory' : `in the folder ${current.folder.path}`
      throw alreadyOpen('crdt', name, place)
    }
    if (current?.folder !== undefined) await current.released
    const context = handleContext(this.#context, 'crdt', name)
    const folder = await ValueFolder.open(context, namedFolder(context, path), name, type)
    try {
      this.#check(name, type, options)
      return this.#openHandle(name, type, options, folder)
    } catch (error) {
      await folder.close()
      throw error
    }
  }

  #openHandle<S extends CrdtState<S>, Api>(
    name: string,
    type: Crdt<S, Api>,
    options: CrdtOptions,
    folder: ValueFolder<S> | LateFolder<S> | undefined,
  ): ReplicatedValue<Api> {
    const current = this.#current.get(name)
    const shared = current?.isOpen === true ? current : this.#context.run(() => this.#openReplica(name, type, folder))
    if (shared.type === type) return shared.openHandle(options) as ReplicatedValue<Api>
    const problem =
      shared.type.kind === type.kind
        ? `with another copy of the ${type.kind} class (load hearsay with either import or require, not both)`
        : `as ${shared.type.kind}, not ${type.kind}`
    throw alreadyOpen('crdt', name, problem)
  }

  #openReplica<S extends CrdtState<S>, Api>(
    name: string,
    type: Crdt<S, Api>,
    folder: ValueFolder<S> | LateFolder<S> | undefined,
  ): UntypedSharedReplica {
    this.#context.use(overlay()).layer.activate()
    const shared = new SharedReplica(this.#context, this.#replicator, name, type, folder)
    this.#current.set(name, shared)
    this.#all.set(shared.id, shared)
    void shared.released.then(() => this.#forget(name, shared))
    return shared
  }

  #forget(name: string, shared: UntypedSharedReplica): void {
    this.#all.delete(shared.id)
    if (this.#current.get(name) === shared) this.#current.delete(name)
  }
}
