import type { Event } from '../../core/event.ts'
import type { Crdt, Replica, State, Values, ValuesEvent } from '../../protocols/state/index.ts'
import type { NodeWarning } from '../api.ts'
import { HearsayError } from '../errors.ts'
import type { Runtime } from '../runtime.ts'
import { checkName } from '../topic-options.ts'
import { type CrdtOptions, Replicated } from './replicated.ts'

/** A value of this node, which several parts of a program may have open. */
interface Shared {
  readonly kind: string
  readonly type: unknown
  readonly replica: unknown
  readonly users: Set<Pick<Replicated<unknown>, 'tell' | 'close'>>
  /** Who waits until others have been heard. */
  readonly waiting: (() => void)[]
}

/** What the values of a node tell it, and need of it. */
export interface ReplicatedListener {
  onWarning(warning: NodeWarning): void
  /** Resolves when the node has found others, if it knows whom to look for. */
  joined(): Promise<void>
}

/** The replicated values that a node has open. */
export class ReplicatedValues {
  readonly #runtime: Runtime
  readonly #values: Values
  readonly #listener: ReplicatedListener
  readonly #shared = new Map<string, Shared>()

  constructor(runtime: Runtime, values: Values, listener: ReplicatedListener) {
    this.#runtime = runtime
    this.#values = values
    this.#listener = listener
  }

  /** What `node.crdt` does. */
  open<S extends State<S>, Api>(name: string, type: Crdt<S, Api>, options: CrdtOptions): Replicated<Api> {
    checkName('value', name)
    if (options.signal?.aborted === true) throw new HearsayError('ERR_ABORTED', `value "${name}" was aborted already`)
    const shared = this.#shared.get(name) ?? this.#begin(name, type)
    if (shared.type !== type) {
      throw new HearsayError('ERR_BAD_OPTION', `value "${name}" is open here as ${shared.kind}, not ${type.kind}`)
    }
    const replica = shared.replica as Replica<S, Api>
    const { clock, state } = replica
    const makeValue = (assertOpen: () => void): Api => {
      const apply = (delta: S): void => {
        assertOpen()
        this.#runtime.run(() => replica.apply(delta))
      }
      return new type({ replica: replica.replica, clock, state, apply })
    }
    const onClose = (closed: Replicated<Api>): void => this.#end(name, shared, closed)
    const host = { runtime: this.#runtime, makeValue, onClose, catchUp: () => this.#catchUp(name, shared) }
    const opened = new Replicated<Api>(host, name, replica.replica, options)
    shared.users.add(opened)
    return opened
  }

  /** A fact from the stack. */
  onEvent(event: Event): void {
    const fact = event as ValuesEvent
    if (fact.type === 'value-changed') for (const user of this.#shared.get(fact.name)?.users ?? []) user.tell()
    else if (fact.type === 'value-ready') for (const go of this.#shared.get(fact.name)?.waiting.splice(0) ?? []) go()
    else if (fact.type === 'value-refused') {
      const peer = this.#runtime.book.describe(fact.peer)
      const message = `value "${fact.name}" is not merged with that of ${peer}: ${fact.reason}`
      this.#listener.onWarning({ code: 'ERR_VALUE_REFUSED', message, peer })
    }
  }

  /** Lets go of all of them. While the node still runs, others are sent what they lack. */
  close(): void {
    for (const { users } of [...this.#shared.values()]) for (const user of [...users]) user.close()
  }

  #begin<S extends State<S>, Api>(name: string, type: Crdt<S, Api>): Shared {
    const replica = this.#runtime.run(() => this.#values.open(name, type))
    const shared: Shared = { kind: type.kind, type, replica, users: new Set(), waiting: [] }
    this.#shared.set(name, shared)
    return shared
  }

  #end(name: string, shared: Shared, closed: Pick<Replicated<unknown>, 'tell' | 'close'>): void {
    shared.users.delete(closed)
    if (shared.users.size > 0) return
    this.#shared.delete(name)
    this.#runtime.run(() => this.#values.close(name))
  }

  async #catchUp(name: string, { waiting }: Shared): Promise<void> {
    await this.#listener.joined()
    await new Promise<void>((resolve) => {
      waiting.push(resolve)
      this.#runtime.run(() => this.#values.catchUp(name))
    })
  }
}
