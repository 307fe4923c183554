import type { Random, StudyContext } from '../study.ts'

/** The parameters of the study. */
export type Parameter =
  | 'phones'
  | 'rate'
  | 'peak'
  | 'peakMs'
  | 'headroom'
  | 'coverage'
  | 'cycleMs'
  | 'ttlMs'
  | 'crashes'

/** A mobile link that alternates between online and offline. The length of each period is exponentially distributed. */
export class Radio {
  /** The end time of each period. The periods alternate between online and offline, starting with online. */
  readonly #ends: number[]
  readonly #draw: (index: number) => number

  constructor(random: Random, coverage: number, cycleMs: number) {
    this.#draw = (index) => random.exponential(cycleMs * (index % 2 === 0 ? coverage : 1 - coverage))
    this.#ends = [random.bool(coverage) ? this.#draw(0) : 0]
  }

  /** Returns how much longer the link stays up after time `at`, or 0 if it is down at that time. */
  remainingMs(at: number): number {
    const ends = this.#ends
    for (let last = ends.at(-1) as number; last <= at; ) ends.push((last += this.#draw(ends.length)))
    const index = ends.findIndex((end) => end > at)
    return index % 2 === 0 ? (ends[index] as number) - at : 0
  }
}

/** The owner of a phone. */
export interface User {
  readonly name: string
  /** The index of the nearest edge server. */
  readonly home: number
  /** The type of user. An `absent` user's phone stays off for the whole run. */
  readonly kind: 'urban' | 'rural' | 'absent'
  readonly radio: Radio
  /** The one-way latency of the link. */
  readonly latencyMs: number
}

/** A message that a user writes. */
export interface Written {
  readonly at: number
  readonly from: User
  readonly to: User
}

/** The input that all variants share. */
export interface Workload {
  readonly users: readonly User[]
  readonly messages: readonly Written[]
  /** How long normal traffic runs before the peak starts. */
  readonly calmMs: number
}

/** What became of one message. */
export interface Fate {
  readonly written: Written
  /** The number of times that the recipient saw the message. */
  shown: number
  isReportedExpired: boolean
}

/**
 * Generates the users and their messages. 60% of the users are rural, 35% are urban and 5% are absent. The messages
 * follow a Poisson process, with one period of peak traffic.
 */
export function createWorkload({ parameters, random: randomFor }: StudyContext<Parameter>): Workload {
  const { nodes, phones, rate, peak, peakMs, coverage, cycleMs } = parameters
  const random = randomFor('workload')
  const users = Array.from({ length: phones }, (_, i): User => {
    const kind = i % 20 === 0 ? 'absent' : i % 5 < 2 ? 'urban' : 'rural'
    const radio = new Radio(randomFor(`radio ${i}`), kind === 'rural' ? coverage : 0.95, cycleMs)
    const latencyMs = cycleMs * (kind === 'rural' ? 0.03 : 0.003)
    return { name: `user${i}`, home: Math.floor((i * nodes) / phones), kind, radio, latencyMs }
  })
  const senders = users.filter(({ kind }) => kind !== 'absent')
  const calmMs = peakMs / 4
  // Even the smallest run has a message for each kind of user.
  const messages = users.slice(0, 3).map((to) => ({ at: 0, from: random.pick(senders), to }))
  const addTraffic = (start: number, end: number, gapMs: number): void => {
    for (let at = start + random.exponential(gapMs); at < end; at += random.exponential(gapMs))
      messages.push({ at, from: random.pick(senders), to: random.pick(users) })
  }
  addTraffic(0, calmMs, 1000 / rate)
  addTraffic(calmMs, calmMs + peakMs, 1000 / rate / peak)
  return { users, messages, calmMs }
}

/**
 * Returns the number of attempts needed to reach a user, or `undefined` if all five fail. Attempts are `gapMs` apart.
 */
export function attemptsToReach({ kind, radio }: User, at: number, gapMs: number): number | undefined {
  return kind === 'absent' ? undefined : [1, 2, 3, 4, 5].find((n) => radio.remainingMs(at + (n - 1) * gapMs) > 0)
}

/**
 * Simulates the baseline, without crashes or overload. The sender's server and the recipient's
 * server each try to deliver a message up to five times. If a server fails to deliver it, that server's two neighbours
 * also try. Messages have no ids, so the recipient may see duplicates.
 */
export function runSketch({ messages }: Workload, gapMs: number): Fate[] {
  return messages.map((written) => {
    const reaches = (round: number): boolean =>
      attemptsToReach(written.to, written.at + 5 * round * gapMs, gapMs) !== undefined
    const copiesFrom = (round: number): number => (reaches(round) ? 1 : reaches(round + 1) ? 2 : 0)
    return { written, shown: copiesFrom(0) + copiesFrom(1), isReportedExpired: false }
  })
}
