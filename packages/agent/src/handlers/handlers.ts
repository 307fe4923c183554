import type { Member, UserEventDelivery } from '../../../hearsay/src/node/api.ts'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import type { ReceivedQuery } from '../../../hearsay/src/node/queries/received-query.ts'
import { Handler, type HandlerContext } from './handler.ts'
import type { HandlerOptions } from './handler-options.ts'
import type { HandlerStats } from './handler-stats.ts'
import { MEMBER_EVENTS, type Occurrence } from './occurrence.ts'

type MemberEvent = keyof typeof MEMBER_EVENTS

/** The programs that an agent runs when something happens. */
export class Handlers {
  readonly #node: HearsayNode
  readonly #handlers: readonly Handler[]
  readonly #end = new AbortController()
  readonly #stopListening: (() => void)[] = []
  readonly #onUserEvent = (user: UserEventDelivery): void => this.#tell({ event: 'user', user })
  readonly #onQuery = (query: ReceivedQuery): void => this.#tell({ event: 'query', query })
  /** Until the seeds have been tried, what comes is what was there. */
  #isStarting = true

  constructor(
    node: HearsayNode,
    options: readonly Required<HandlerOptions>[],
    context: Omit<HandlerContext, 'signal'>,
  ) {
    this.#node = node
    this.#handlers = options.map((each) => new Handler(each, { ...context, signal: this.#end.signal }))
  }

  /** From now on they are told. */
  begin(): void {
    if (this.#handlers.length === 0) return
    for (const event of Object.keys(MEMBER_EVENTS) as MemberEvent[]) this.#hearMembers(event)
    this.#node.on('event', this.#onUserEvent)
    this.#node.on('query', this.#onQuery)
    for (const member of this.#node.members()) this.#tell({ event: 'member-join', members: [member] }, true)
    void this.#endStart()
  }

  get stats(): readonly HandlerStats[] {
    return this.#handlers.map((handler) => handler.stats)
  }

  /** Ends what runs. */
  async close(): Promise<void> {
    for (const stopListening of this.#stopListening) stopListening()
    this.#node.off('event', this.#onUserEvent)
    this.#node.off('query', this.#onQuery)
    this.#end.abort()
    await Promise.all(this.#handlers.map((handler) => handler.ended()))
  }

  async #endStart(): Promise<void> {
    await this.#node.seedsTried
    this.#isStarting = false
  }

  #hearMembers(event: MemberEvent): void {
    const listener = (member: Member): void =>
      this.#tell({ event: MEMBER_EVENTS[event], members: [member] }, this.#isStarting)
    this.#node.on(event, listener)
    this.#stopListening.push(() => this.#node.off(event, listener))
  }

  #tell(occurrence: Occurrence, isStart = false): void {
    for (const handler of this.#handlers) handler.tell(occurrence, isStart)
  }
}
