import type { HearsayNode, Member, ReceivedQuery, UserEventDelivery } from 'hearsay'
import { EventHandlerRunner, type HandlerContext } from './handler.ts'
import type { HandlerSettings } from './handler-options.ts'
import type { HandlerStats } from './handler-stats.ts'
import { MEMBER_EVENTS } from '../serf-events.ts'
import type { HandlerEvent } from './handler-event.ts'

type MemberEvent = keyof typeof MEMBER_EVENTS

/** Dispatches a node's events to the agent's event handlers. */
export class EventHandlers {
  readonly #node: HearsayNode
  readonly #handlers: readonly EventHandlerRunner[]
  readonly #abort = new AbortController()
  readonly #stopListening: (() => void)[] = []
  readonly #onUserEvent = (user: UserEventDelivery): void => this.#dispatch({ event: 'user', user })
  readonly #onQuery = (query: ReceivedQuery): void => this.#dispatch({ event: 'query', query })
  /**
   * True until the agent has tried to join its seeds. Until then, member events count as startup events (see
   * `onStart`).
   */
  #isStarting = true

  constructor(node: HearsayNode, options: readonly HandlerSettings[], context: Omit<HandlerContext, 'signal'>) {
    this.#node = node
    this.#handlers = options.map(
      (handlerOptions) => new EventHandlerRunner(handlerOptions, { ...context, signal: this.#abort.signal }),
    )
  }

  /** Subscribes to the node's events. */
  start(): void {
    if (this.#handlers.length === 0) return
    for (const event of Object.keys(MEMBER_EVENTS) as MemberEvent[]) this.#subscribeToMembers(event)
    this.#node.on('event', this.#onUserEvent)
    this.#node.on('query', this.#onQuery)
    for (const member of this.#node.members()) this.#dispatch({ event: 'member-join', members: [member] }, true)
    void this.#finishStartup()
  }

  get stats(): readonly HandlerStats[] {
    return this.#handlers.map((handler) => handler.stats)
  }

  /** Unsubscribes, and kills running programs. */
  async close(): Promise<void> {
    for (const stopListening of this.#stopListening) stopListening()
    this.#node.off('event', this.#onUserEvent)
    this.#node.off('query', this.#onQuery)
    this.#abort.abort()
    await Promise.all(this.#handlers.map((handler) => handler.idle()))
  }

  async #finishStartup(): Promise<void> {
    await this.#node.seedsTried
    this.#isStarting = false
  }

  #subscribeToMembers(event: MemberEvent): void {
    const listener = (member: Member): void =>
      this.#dispatch({ event: MEMBER_EVENTS[event], members: [member] }, this.#isStarting)
    this.#node.on(event, listener)
    this.#stopListening.push(() => this.#node.off(event, listener))
  }

  #dispatch(trigger: HandlerEvent, isStart = false): void {
    for (const handler of this.#handlers) handler.enqueue(trigger, isStart)
  }
}
