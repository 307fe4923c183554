import type { Env, PeerId, TimerId } from '../../../core/env.ts'
import type { Event, LagEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { PeerSampler } from '../../../core/ports.ts'
import { TRACE_TAGS } from '../../../core/tags.ts'
import type { PostRef } from '../repair/post.ts'
import { Arrivals } from './arrivals.ts'
import type { TracedArrival, TracedEvent } from './events.ts'
import type { TraceAnswer, TraceMessage, TraceQuestion } from './messages.ts'

const TIMER = { ask: 0, end: 1 } as const

/** What is wanted to know of everybody. */
interface Inquiry {
  readonly post: PostRef
  /** Who has not answered. */
  readonly silent: Set<PeerId>
  /** Who is to be asked in this round. */
  queue: PeerId[]
  round: number
  readonly arrivals: (Omit<TracedArrival, 'agoMs'> & { readonly at: number })[]
  readonly unaware: PeerId[]
  readonly end: TimerId
}

interface Question {
  readonly inquiry: number
  readonly peer: PeerId
  readonly sentAt: number
}

/**
 * Remembers how posts have come, and asks everybody how one has come to them. Each says how long ago: with half the round
 * trip of the question, which is the error (Cristian, "Probabilistic Clock Synchronization", Distributed Computing 3,
 * 1989), that is a time on the clock of who asks.
 */
export class Tracer implements Layer<TraceMessage> {
  readonly hears: readonly string[] = []
  readonly #env: Env<TraceMessage>
  readonly #peers: PeerSampler
  readonly #arrivals = new Arrivals()
  readonly #inquiries = new Map<number, Inquiry>()
  readonly #questions = new Map<number, Question>()
  #lastNumber = 0
  /** Time in which this node did not run; `Env.now` leaves it out, other nodes do not. */
  #lagMs = 0

  /** @param peers whose neighbours are all that take part */
  constructor(env: Env<TraceMessage>, peers: PeerSampler) {
    this.#env = env
    this.#peers = peers
  }

  /** A post has come for the first time. @param number that of its broadcast; undefined if it was repaired */
  onArrival(post: PostRef, number: number | undefined, from: PeerId, hops: number | undefined): void {
    this.#arrivals.add(post, number, from, hops, this.#now())
  }

  /** A broadcast has come again. */
  onCopy(number: number): void {
    this.#arrivals.addCopy(number)
  }

  /** A post has come again, of which one copy was repaired. */
  onAgain(post: PostRef, number: number | undefined): void {
    this.#arrivals.addAgain(post, number)
  }

  /** Asks all that take part, this node too. @returns the number of the {@link TracedEvent} that tells the answers */
  trace(post: PostRef, timeoutMs: number): number {
    const id = ++this.#lastNumber
    const { self } = this.#env
    const others = this.#peers.neighbours
    const end = this.#env.setTimer(timeoutMs, TIMER.end, id)
    const inquiry: Inquiry = {
      post,
      silent: new Set(others),
      queue: [...others],
      round: 0,
      arrivals: [],
      unaware: [],
      end,
    }
    this.#inquiries.set(id, inquiry)
    const own = this.#arrivals.find(post)
    if (own === undefined) inquiry.unaware.push(self)
    else inquiry.arrivals.push({ ...own, peer: self, errorMs: 0 })
    this.#env.setTimer(0, TIMER.ask, id)
    return id
  }

  /** Nobody waits for the answers any more. */
  cancel(id: number): void {
    const inquiry = this.#inquiries.get(id)
    if (inquiry === undefined) return
    this.#env.clearTimer(inquiry.end)
    this.#inquiries.delete(id)
    for (const [number, question] of this.#questions) if (question.inquiry === id) this.#questions.delete(number)
  }

  start(): void {}

  onMessage(from: PeerId, message: TraceMessage): void {
    if (message.tag === TRACE_TAGS.question) this.#answer(from, message)
    else this.#onAnswer(message)
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.ask) this.#ask(key)
    else this.#finish(key)
  }

  onEvent(event: Event): void {
    if (event.type === 'lag') this.#lagMs += (event as LagEvent).ms
  }

  #now(): number {
    return this.#env.now() + this.#lagMs
  }

  /** Some at a time, so that the answers find room; who does not answer is asked again, by the way that does not lose. */
  #ask(id: number): void {
    const inquiry = this.#inquiries.get(id)
    if (inquiry === undefined) return
    if (inquiry.silent.size === 0) return this.#finish(id)
    for (const peer of inquiry.queue.splice(0, MAX_AT_ONCE)) {
      if (inquiry.silent.has(peer)) this.#question(id, inquiry, peer)
    }
    const isRoundOver = inquiry.queue.length === 0
    if (isRoundOver) {
      inquiry.queue = [...inquiry.silent]
      inquiry.round++
    }
    this.#env.setTimer(isRoundOver ? ASK_AGAIN_MS : PAUSE_MS, TIMER.ask, id)
  }

  #question(id: number, { post, round }: Inquiry, peer: PeerId): void {
    const number = ++this.#lastNumber
    this.#questions.set(number, { inquiry: id, peer, sentAt: this.#now() })
    const { origin, sequence } = post
    const question: TraceQuestion = { tag: TRACE_TAGS.question, number, origin, sequence }
    this.#env.send(peer, question, round === 0 ? 'datagram' : 'link')
  }

  #answer(to: PeerId, { number, ...post }: TraceQuestion): void {
    const known = this.#arrivals.find(post)
    const arrival = known && { ...known, agoUs: Math.round(1000 * (this.#now() - known.at)) }
    const answer: TraceAnswer = { tag: TRACE_TAGS.answer, number, arrival }
    this.#env.send(to, answer, 'datagram')
  }

  #onAnswer({ number, arrival }: TraceAnswer): void {
    const question = this.#questions.get(number)
    const inquiry = question && this.#inquiries.get(question.inquiry)
    if (inquiry === undefined || question === undefined || !inquiry.silent.delete(question.peer)) return
    const { peer, sentAt } = question
    if (arrival === undefined) inquiry.unaware.push(peer)
    else {
      const { agoUs, from, hops, duplicates } = arrival
      const errorMs = (this.#now() - sentAt) / 2
      inquiry.arrivals.push({ peer, from, hops, duplicates, errorMs, at: sentAt + errorMs - agoUs / 1000 })
    }
    if (inquiry.silent.size === 0) this.#finish(question.inquiry)
  }

  #finish(id: number): void {
    const inquiry = this.#inquiries.get(id)
    if (inquiry === undefined) return
    this.cancel(id)
    const { unaware, silent } = inquiry
    const arrivals = inquiry.arrivals.map(({ at, ...arrival }) => ({ ...arrival, agoMs: this.#now() - at }))
    const event: TracedEvent = { type: 'traced', inquiry: id, arrivals, unaware, silent: [...silent] }
    this.#env.emit(event)
  }
}

/** So many answers at once wait hardly for one another, which would look like a long way. */
const MAX_AT_ONCE = 16
const PAUSE_MS = 5
const ASK_AGAIN_MS = 500
