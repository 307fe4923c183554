import { type Entry, type History, ORDERS, type Stream } from './history.ts'

/** A broken guarantee. */
export interface Violation {
  readonly kind: 'duplicate' | 'reordering' | 'loss' | 'invention'
  readonly message: string
}

/** The result of {@link checkHistories}. */
export interface Verdict {
  readonly violations: Violation[]
  deliveries: number
  /** The gap events: `lost` with and without a range, and `unconfirmed`. */
  readonly gaps: Record<GapKind, number>
  /** What became of each pair of a message and a subscriber that was owed it. */
  readonly owed: Record<'delivered' | GapKind, number>
}

type GapKind = 'exact' | 'inexact' | 'unconfirmed'
type Gap = Extract<Entry, { type: 'gap' }>

/** A message, as its publisher recorded it. */
interface Message {
  readonly publisher: number
  /** The name of the publisher's node, which gaps refer to. */
  readonly node: string
  readonly sequence: number
  readonly at: number
  /** The highest sequence number that the publisher had received from each client. */
  readonly causes: readonly number[]
  isAcknowledged: boolean
}

/**
 * Checks the guarantees of pub/sub, using nothing but what the clients recorded.
 *
 * A subscriber is owed each message whose `publish()` began after it had subscribed, and resolved. The message is due
 * when a later one of its publisher is delivered on an ordered stream, when the subscriber has run for another
 * `deadlineMs`, or at the end of the run.
 */
export function checkHistories(histories: readonly History[], deadlineMs: number): Verdict {
  const verdict: Verdict = {
    violations: [],
    deliveries: 0,
    gaps: { exact: 0, inexact: 0, unconfirmed: 0 },
    owed: { delivered: 0, exact: 0, inexact: 0, unconfirmed: 0 },
  }
  for (const stream of Object.keys(ORDERS) as Stream[]) {
    const messages = histories.map((history, client) => messagesOf(history, client, stream))
    for (const [client, history] of histories.entries()) {
      const subscription = new Subscription(client, stream, messages, verdict)
      for (const entry of history) subscription.observe(entry)
      subscription.checkLosses(history, deadlineMs)
    }
  }
  return verdict
}

/** Returns the messages that a client published on a stream, in order. */
function messagesOf(history: History, publisher: number, stream: Stream): Message[] {
  const node = history.find((entry) => entry.type === 'subscribed')?.node ?? ''
  const messages: Message[] = []
  const received: number[] = []
  for (const entry of history) {
    if (!('stream' in entry) || entry.stream !== stream) continue
    if (entry.type === 'delivered') received[entry.publisher] = Math.max(received[entry.publisher] ?? 0, entry.sequence)
    if (entry.type === 'published') (messages[entry.sequence - 1] as Message).isAcknowledged = true
    if (entry.type !== 'publishing') continue
    messages.push({
      publisher,
      node,
      sequence: entry.sequence,
      at: entry.at,
      causes: [...received],
      isAcknowledged: false,
    })
  }
  return messages
}

/** Checks what one client received on one stream. */
class Subscription {
  readonly #client: number
  readonly #stream: Stream
  /** By publisher and sequence number. */
  readonly #messages: readonly (readonly Message[])[]
  readonly #verdict: Verdict
  readonly #deliveredAt = new Map<Message, number>()
  readonly #gaps: Gap[] = []
  /** By publisher: the highest sequence number delivered, and the highest that a delivered message depends on. */
  readonly #highest: number[] = []
  readonly #highestCause: number[] = []

  constructor(client: number, stream: Stream, messages: readonly (readonly Message[])[], verdict: Verdict) {
    this.#client = client
    this.#stream = stream
    this.#messages = messages
    this.#verdict = verdict
  }

  observe(entry: Entry): void {
    if (!('stream' in entry) || entry.stream !== this.#stream) return
    if (entry.type === 'delivered') this.#onDelivery(entry)
    if (entry.type !== 'gap') return
    this.#gaps.push(entry)
    const kind = kindOf(entry)
    if (kind !== undefined) this.#verdict.gaps[kind]++
  }

  checkLosses(history: History, deadlineMs: number): void {
    const subscribedAt = history.find(({ type }) => type === 'subscribed')?.at ?? Number.POSITIVE_INFINITY
    const isSurvivor = history.some(({ type }) => type === 'finished')
    const endedAt = history.at(-1)?.at ?? 0
    for (const published of this.#messages) {
      let overtakenAt = Number.POSITIVE_INFINITY // when the next delivered message of this publisher arrived
      for (const message of published.toReversed()) {
        if (message.at <= subscribedAt) break
        const deliveredAt = this.#deliveredAt.get(message)
        if (deliveredAt !== undefined) {
          this.#verdict.owed.delivered++
          if (ORDERS[this.#stream] !== 'none') overtakenAt = deliveredAt
          continue
        }
        const isDue = isSurvivor || Math.min(overtakenAt, message.at + deadlineMs) <= endedAt
        if (isDue && message.isAcknowledged) this.#expectGap(message, overtakenAt)
      }
    }
  }

  #onDelivery({ publisher, sequence, at }: Extract<Entry, { type: 'delivered' }>): void {
    this.#verdict.deliveries++
    const message = this.#messages[publisher]?.[sequence - 1]
    if (message === undefined) return this.#report('invention', { publisher, sequence }, 'was never published')
    if (this.#deliveredAt.has(message)) return this.#report('duplicate', message, 'arrived twice')
    this.#deliveredAt.set(message, at)
    const order = ORDERS[this.#stream]
    if (order === 'none') return
    const highest = this.#highest[publisher] ?? 0
    if (sequence < highest) return this.#report('reordering', message, `arrived after message ${highest}`)
    this.#highest[publisher] = sequence
    if (order !== 'causal') return
    // A message that a gap has given up on no longer holds back its effects, but may still arrive.
    if (sequence <= (this.#highestCause[publisher] ?? 0) && !this.#gaps.some((gap) => covers(gap, message))) {
      this.#report('reordering', message, 'arrived after a message that depends on it')
    }
    for (const [client, cause = 0] of message.causes.entries()) {
      this.#highestCause[client] = Math.max(this.#highestCause[client] ?? 0, cause)
    }
  }

  #expectGap(message: Message, beforeAt: number): void {
    const kinds = this.#gaps.filter((gap) => gap.at <= beforeAt && covers(gap, message)).map(kindOf)
    const kind = (['exact', 'inexact', 'unconfirmed'] as const).find((candidate) => kinds.includes(candidate))
    if (kind === undefined) this.#report('loss', message, 'is missing, without a gap')
    else this.#verdict.owed[kind]++
  }

  #report(kind: Violation['kind'], message: Pick<Message, 'publisher' | 'sequence'>, problem: string): void {
    const subject = `message ${message.sequence} of client ${message.publisher}`
    this.#verdict.violations.push({ kind, message: `client ${this.#client}, ${this.#stream}: ${subject} ${problem}` })
  }
}

/** Returns undefined for the gaps that a listener without a codec never gets, which therefore excuse nothing. */
function kindOf({ reason, missed }: Gap): GapKind | undefined {
  if (reason === 'lost') return missed === undefined ? 'inexact' : 'exact'
  return reason === 'unconfirmed' ? reason : undefined
}

function covers(gap: Gap, message: Message): boolean {
  const { from = message.node, sequence = message.sequence, missed = 1 } = gap
  const isInRange = message.sequence >= sequence && message.sequence < sequence + missed
  return kindOf(gap) !== undefined && from === message.node && message.at < gap.at && isInRange
}
