import { Fifo } from 'hearsay-common'
import { type Context, warnOfCallback } from '../../plugin-api/context.ts'
import { Turn } from '../../plugin-api/turn.ts'
import { type Judgment, judge } from '../../plugin-api/verdict.ts'
import type { Reputation } from '../reputation/index.ts'
import type { Confirmer } from './confirmer.ts'
import type { TopicGap, TopicMessage, TopicOptions, ValidationStats } from './topic-api.ts'

/** The maximum number of messages that one {@link Lane} validates at once. */
const MAX_VALIDATING = 64
const MAX_CONFIRMING = 1024
/** How many messages are validated or delivered before the event loop gets a turn. */
const STEPS_PER_TURN = 256

/** The services that topic validation needs from the node. */
export interface ValidationHost {
  readonly context: Context
  readonly stats: { -readonly [K in keyof ValidationStats]: number }
  readonly confirmer: Confirmer | undefined
  readonly reputation: Reputation
  /**
   * Adds `ms` to the time that this node has spent on a publisher's messages. Call it only for deferred work. The
   * dispatcher already times the message handlers.
   */
  countTime(this: void, publisher: string, ms: number): void
}

/** The handle that receives a queue's messages and gaps. */
export interface QueueOutput<T> {
  deliver(this: void, message: TopicMessage<T>): void
  skip(this: void, gap: TopicGap): void
}

/** A message's place in the delivery order. `action` is set once the message has been accepted or refused. */
interface Slot {
  action?: () => void
}

/** A queue of tasks that start in order. Each task must decrement `running` when it has finished. */
class Stage {
  readonly waiting = new Fifo<() => void>()
  running = 0

  startNext(maxRunning: number): boolean {
    if (this.waiting.length === 0 || this.running >= maxRunning) return false
    this.running++
    this.waiting.shift()?.()
    return true
  }
}

/**
 * A sequence of messages that must stay in order. Normally each publisher has its own lane. With causal order, all
 * messages share one lane.
 */
interface Lane {
  readonly key: string
  readonly slots: Fifo<Slot>
  /**
   * The validation tasks. Validation must never wait for other members to confirm a message. Members confirm only after
   * validating, so two of them could deadlock.
   */
  readonly validating: Stage
  readonly confirming: Stage
}

/**
 * Holds a topic handle's messages until this node has validated them and other members have confirmed them. Releases
 * the messages in order.
 */
export class ValidationQueue<T> {
  readonly #host: ValidationHost
  readonly #options: TopicOptions<T>
  readonly #output: QueueOutput<T>
  readonly #turn: Turn
  readonly #lanes = new Map<string, Lane>()
  /** The lanes that may have work to do. They are processed round-robin. */
  readonly #ready = new Set<Lane>()
  #isRunning = false
  /** Whether {@link add} is running. */
  #isAdding = false
  #isClosed = false

  constructor(host: ValidationHost, options: TopicOptions<T>, output: QueueOutput<T>) {
    this.#host = host
    this.#options = options
    this.#output = output
    this.#turn = new Turn(host.context.host, STEPS_PER_TURN)
  }

  /**
   * Queues a message for validation. Queued messages are later delivered or skipped in the order in which they were
   * added.
   */
  add(message: TopicMessage<T>): void {
    const { deliver, skip } = this.#output
    const { topic, from, sequence } = message
    const { context, stats, confirmer, reputation } = this.#host
    const { validate = () => 'accept', validationTimeoutMs = 5000, confirm } = this.#options
    const key = this.#keyOf(from)
    const lane = this.#lanes.get(key) ?? { key, slots: new Fifo(), validating: new Stage(), confirming: new Stage() }
    const { validating, confirming } = lane
    const slot: Slot = {}
    const isOwn = message.hops === 0
    const confirmation = isOwn ? undefined : confirmer?.prepare(message)
    const decide = (outcome: keyof ValidationStats, error?: unknown): void => {
      if (this.#isClosed) return
      stats[outcome]++
      slot.action = this.#timed(from, () => {
        const reason = outcome === 'accepted' ? 'quarantined' : outcome === 'noQuorum' ? 'no-quorum' : outcome
        if (outcome === 'accepted' && !reputation.isQuarantined(from)) deliver(message)
        else skip({ topic, reason, from, sequence, missed: 1, ...(error !== undefined && { error }) })
      })
      this.#advance(lane)
    }
    const onPolled = (error?: Error): void => {
      confirming.running--
      decide(error === undefined ? 'accepted' : 'noQuorum', error)
    }
    const onJudged = (result: Judgment): void => {
      if (this.#isClosed) return
      validating.running--
      confirmation?.record(result === 'accept')
      if (typeof result === 'object') {
        warnOfCallback(context, `validate ("${topic}")`, result.error)
        return decide('unvalidated', result.error)
      }
      if (this.#options.validate !== undefined && !isOwn) reputation.report(from, `topic:${topic}`, result)
      if (result !== 'accept') return decide(result === 'reject' ? 'rejected' : 'ignored')
      if (confirm === undefined || isOwn) return decide('accepted')
      confirming.waiting.push(() => confirmation?.request(onPolled))
      this.#advance(lane)
    }
    this.#lanes.set(key, lane)
    lane.slots.push(slot)
    validating.waiting.push(
      this.#timed(from, () => judge(context.host, validationTimeoutMs, () => validate(message), onJudged)),
    )
    const wasAdding = this.#isAdding // a listener may publish
    this.#isAdding = true
    this.#advance(lane)
    this.#isAdding = wasAdding
  }

  /** Calls `action` once the messages that are currently queued for `publisher` have all left the queue. */
  after(publisher: string | undefined, action: () => void): void {
    const lane = this.#lanes.get(this.#keyOf(publisher ?? ''))
    if (lane === undefined) action()
    else lane.slots.push({ action })
  }

  /**
   * Discards the messages that are still being checked. The queue's other tasks still run, because blocked publishers
   * might be waiting for them.
   */
  close(): void {
    const lanes = [...this.#lanes.values()]
    this.#isClosed = true
    this.#lanes.clear()
    this.#host.confirmer?.close()
    if (this.#host.context.node.isClosed) return
    for (const { slots } of lanes) while (slots.length > 0) slots.shift()?.action?.()
  }

  #keyOf(publisher: string): string {
    return this.#options.order === 'causal' ? '' : publisher
  }

  #timed(publisher: string, task: () => void): () => void {
    return () => {
      if (this.#isAdding) return task()
      const { context, countTime } = this.#host
      const startedAt = context.host.elapsed()
      task()
      countTime(publisher, context.host.elapsed() - startedAt)
    }
  }

  /**
   * Processes a lane. A call from {@link add} runs at once, and other calls are deferred to a microtask. Otherwise,
   * listeners could run while this node handles a member's confirmation, and their running time would be charged to
   * that member.
   */
  #advance(lane: Lane): void {
    this.#ready.add(lane)
    if (this.#isRunning) return
    this.#isRunning = true
    if (this.#isAdding) this.#run()
    else void Promise.resolve().then(() => this.#run())
  }

  #run(): void {
    for (const lane of this.#ready) {
      if (this.#isClosed) return
      if (this.#turn.next !== undefined) return void this.#turn.next.then(() => this.#run())
      this.#ready.delete(lane)
      if (this.#step(lane)) this.#ready.add(lane)
    }
    this.#isRunning = false
  }

  /**
   * Does one step of a lane's work: a release, a confirmation or a validation. Returns whether more work may remain.
   */
  #step(lane: Lane): boolean {
    const { slots, validating, confirming } = lane
    if (slots.first?.action !== undefined) slots.shift()?.action?.()
    else if (!confirming.startNext(MAX_CONFIRMING) && !validating.startNext(MAX_VALIDATING)) return false
    this.#turn.count()
    if (slots.length === 0) this.#lanes.delete(lane.key)
    return slots.length > 0
  }
}
