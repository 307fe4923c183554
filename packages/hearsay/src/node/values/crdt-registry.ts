import type { LayerEvent } from '../../core/event.ts'
import type { Crdt, CrdtReplica, CrdtState, CrdtReplicator, CrdtReplicatorEvent } from '../../protocols/state/index.ts'
import type { NodeWarning } from '../api.ts'
import { HearsayError } from '../errors.ts'
import type { Runtime } from '../runtime.ts'
import { checkName } from '../topic-options.ts'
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

/** The node services that the CRDT and store registries use. */
export interface RegistryHost {
  onWarning(warning: NodeWarning): void
  /** Resolves when the node has joined its cluster, if it has seeds. */
  joined(): Promise<void>
}

/** Opens, tracks and closes the CRDTs of one node. */
export class CrdtRegistry {
  readonly #runtime: Runtime
  readonly #replicator: CrdtReplicator
  readonly #listener: RegistryHost
  readonly #shared = new Map<string, SharedReplica>()

  constructor(runtime: Runtime, values: CrdtReplicator, listener: RegistryHost) {
    this.#runtime = runtime
    this.#replicator = values
    this.#listener = listener
  }

  /** Implements `node.crdt`. */
  open<S extends CrdtState<S>, Api>(name: string, type: Crdt<S, Api>, options: CrdtOptions): ReplicatedValue<Api> {
    checkName('value', name)
    if (options.signal?.aborted === true)
      throw new HearsayError('ERR_ABORTED', `cannot open value "${name}": the signal is already aborted`)
    const shared = this.#shared.get(name) ?? this.#openReplica(name, type)
    if (shared.type !== type) {
      const problem =
        shared.kind === type.kind
          ? `with another copy of the ${type.kind} class; load hearsay with either import or require, not both`
          : `as ${shared.kind}, not ${type.kind}`
      throw new HearsayError('ERR_BAD_OPTION', `value "${name}" is already open ${problem}`)
    }
    const replica = shared.replica as CrdtReplica<S, Api>
    const { clock, state } = replica
    const createValue = (assertOpen: () => void): Api => {
      const apply = (delta: S): void => {
        assertOpen()
        this.#runtime.run(() => replica.apply(delta))
      }
      return new type({ replica: replica.replica, clock, state, apply })
    }
    const onClose = (closed: ReplicatedValue<Api>): void => this.#release(name, shared, closed)
    const host = { runtime: this.#runtime, createValue, onClose, catchUp: () => this.#catchUp(name, shared) }
    const opened = new ReplicatedValue<Api>(host, name, replica.replica, options)
    shared.handles.add(opened)
    return opened
  }

  /** Handles an event from the protocol stack. */
  onEvent(event: LayerEvent): void {
    const valueEvent = event as CrdtReplicatorEvent
    if (valueEvent.type === 'value-changed')
      for (const handle of this.#shared.get(valueEvent.name)?.handles ?? []) handle.notify()
    else if (valueEvent.type === 'value-ready')
      for (const resolve of this.#shared.get(valueEvent.name)?.waiting.splice(0) ?? []) resolve()
    else if (valueEvent.type === 'value-rejected') {
      const peer = this.#runtime.book.describe(valueEvent.peer)
      const message = `cannot merge value "${valueEvent.name}" from ${peer}: ${valueEvent.reason}`
      this.#listener.onWarning({ code: 'ERR_VALUE_REJECTED', message, peer })
    }
  }

  /** Closes all values. Pending deltas are broadcast if the node is still running. */
  close(): void {
    for (const { handles } of [...this.#shared.values()]) for (const handle of [...handles]) handle.close()
  }

  #openReplica<S extends CrdtState<S>, Api>(name: string, type: Crdt<S, Api>): SharedReplica {
    const replica = this.#runtime.run(() => this.#replicator.open(name, type))
    const shared: SharedReplica = { kind: type.kind, type, replica, handles: new Set(), waiting: [] }
    this.#shared.set(name, shared)
    return shared
  }

  #release(name: string, shared: SharedReplica, closed: Pick<ReplicatedValue<unknown>, 'notify' | 'close'>): void {
    shared.handles.delete(closed)
    if (shared.handles.size > 0) return
    this.#shared.delete(name)
    this.#runtime.run(() => this.#replicator.close(name))
  }

  async #catchUp(name: string, { waiting }: SharedReplica): Promise<void> {
    await this.#listener.joined()
    await new Promise<void>((resolve) => {
      waiting.push(resolve)
      this.#runtime.run(() => this.#replicator.catchUp(name))
    })
  }
}
