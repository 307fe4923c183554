import { badOption, HearsayError } from '../../base/errors.ts'
import { checkSignalOption } from '../../node/option-types.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { PLUMTREE_PROTOCOL } from '../../protocols/dissemination/index.ts'
import {
  type Crdt,
  type CrdtReplica,
  CrdtReplicator,
  type CrdtState,
  HybridClock,
  VALUES_PROTOCOL,
} from '../../protocols/state/index.ts'
import { mountTree } from '../overlay/tree.ts'
import { rendezvous } from '../rendezvous/index.ts'
import { checkName } from '../shared/validation.ts'
import { type CrdtOptions, ReplicatedValue } from './replicated-value.ts'

/** One CRDT replica, shared by all handles that this node has open under its name. */
interface SharedReplica {
  readonly kind: string
  readonly type: unknown
  readonly replica: unknown
  readonly handles: Set<Pick<ReplicatedValue<unknown>, 'notify' | 'close'>>
  /** Callbacks to run when the replica has caught up. */
  readonly waiting: (() => void)[]
}

/** Deltas have their own broadcast tree, so they neither depend on pub/sub nor queue behind it. */
const VALUES_TREE: typeof PLUMTREE_PROTOCOL = { ...PLUMTREE_PROTOCOL, id: 13, name: 'values_tree' }

/** Opens, tracks and closes the CRDTs of one node. */
export class CrdtRegistry {
  readonly #context: PluginContext
  readonly #replicator: CrdtReplicator
  readonly #shared = new Map<string, SharedReplica>()

  constructor(context: PluginContext) {
    this.#context = context
    const { host, settings, membership } = context
    const discovery = context.use(rendezvous())
    const tree = mountTree(context, VALUES_TREE, { rebuilds: 'once-used' })
    const clock = new HybridClock(() => host.wallClock(), { node: host.random() })
    const ports = { broadcasts: tree.layer, rendezvous: discovery.layer }
    const values = context.mount(
      VALUES_PROTOCOL,
      (env, members) => new CrdtReplicator(env, settings.name, clock, { ...ports, members }),
      { listensTo: [tree, discovery] },
    )
    this.#replicator = values.layer
    values.on('value-changed', ({ name }) => {
      for (const handle of this.#shared.get(name)?.handles ?? []) handle.notify()
    })
    values.on('value-ready', ({ name }) => {
      for (const resolve of this.#shared.get(name)?.waiting.splice(0) ?? []) resolve()
    })
    values.on('value-rejected', ({ name, peer: from, reason }) => {
      const peer = membership.addressOf(from)
      context.warn({
        code: 'ERR_VALUE_REJECTED',
        message: `cannot merge value "${name}" from ${peer}: ${reason}`,
        peer,
      })
    })
  }

  /** Implements `node.crdt`. */
  open<S extends CrdtState<S>, Api>(name: string, type: Crdt<S, Api>, options: CrdtOptions): ReplicatedValue<Api> {
    this.#context.assertOpen()
    checkName('value', name)
    if (typeof type !== 'function' || typeof type.kind !== 'string' || typeof type.State !== 'function')
      throw badOption('the type of a value must be a CRDT class, such as GCounter')
    if (checkSignalOption(options).signal?.aborted === true)
      throw new HearsayError('ERR_ABORTED', `cannot open value "${name}": the signal is already aborted`)
    const shared = this.#shared.get(name) ?? this.#openReplica(name, type)
    if (shared.type !== type) {
      const problem =
        shared.kind === type.kind
          ? `with another copy of the ${type.kind} class; load hearsay with either import or require, not both`
          : `as ${shared.kind}, not ${type.kind}`
      throw badOption(`value "${name}" is already open ${problem}`)
    }
    const replica = shared.replica as CrdtReplica<S, Api>
    const { clock, state } = replica
    const createValue = (assertOpen: () => void): Api => {
      const apply = (delta: S): void => {
        assertOpen()
        this.#context.run(() => replica.apply(delta))
      }
      return new type({
        replica: replica.replica,
        get writer() {
          return replica.writer
        },
        clock,
        state,
        apply,
        publish: () => replica.writerIds.hasDraft && this.#context.run(() => replica.publish()),
      })
    }
    const onClose = (closed: ReplicatedValue<Api>): void => this.#release(name, shared, closed)
    const owner = { host: this.#context.host, createValue, onClose, catchUp: () => this.#catchUp(name, shared) }
    const opened = new ReplicatedValue<Api>(owner, name, replica.replica, options)
    shared.handles.add(opened)
    return opened
  }

  /** Closes all values. Pending deltas are broadcast if the node is still running. */
  close(): void {
    for (const { handles } of [...this.#shared.values()]) for (const handle of [...handles]) handle.close()
  }

  #openReplica<S extends CrdtState<S>, Api>(name: string, type: Crdt<S, Api>): SharedReplica {
    const replica = this.#context.run(() => this.#replicator.open(name, type))
    const shared: SharedReplica = { kind: type.kind, type, replica, handles: new Set(), waiting: [] }
    this.#shared.set(name, shared)
    return shared
  }

  #release(name: string, shared: SharedReplica, closed: Pick<ReplicatedValue<unknown>, 'notify' | 'close'>): void {
    shared.handles.delete(closed)
    if (shared.handles.size > 0) return
    this.#shared.delete(name)
    this.#context.run(() => this.#replicator.close(name))
  }

  async #catchUp(name: string, { waiting }: SharedReplica): Promise<void> {
    await this.#context.node.ready
    await new Promise<void>((resolve) => {
      waiting.push(resolve)
      this.#context.run(() => this.#replicator.catchUp(name))
    })
  }
}
