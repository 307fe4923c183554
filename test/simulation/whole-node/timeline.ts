import type { MemberEvent, Process } from './records.ts'
import { SECOND } from './plan.ts'

/**
 * Why two processes may not have been able to work together.
 *
 * - `'partition'`: no link and no route through other members connected them, or neither had a way to find the other.
 * - `'pause'` and `'crash'`: that happened to `a`.
 * - `'verdict'`: `b` declared `a` failed, because some member could not reach `a`.
 * - `'name in use'`: `b` still listed an earlier process with the name of `a`, at another address.
 * - `'heavy loss'`: a fifth or more of their packets were lost.
 * - `'delay'`: their link was slow or lossy.
 * - `'reset'`: their connections were reset.
 * - `'broken link'`: their link broke, and their traffic had to find a way through a third member.
 */
export type CauseKind =
  | 'partition'
  | 'pause'
  | 'crash'
  | 'verdict'
  | 'name in use'
  | 'heavy loss'
  | 'delay'
  | 'reset'
  | 'broken link'

/** A fault, as it affects one pair of processes. A pause and a crash also pair their victim with itself. */
export interface Cause {
  readonly kind: CauseKind
  readonly a: Process
  readonly b: Process
  readonly from: number
  /** When the fault ended. */
  healedAt: number
  /** When both have had a moment to act on the end of the fault, once each lists the other correctly. */
  to: number
}

/** The documented time in which traffic flows again, after a heal and through a relay. */
export const PROMPT_MS: number = 3 * SECOND
/** That, and as much again for the handoffs that follow. */
const AFTERMATH_MS = 2 * PROMPT_MS
/** How long TCP's backoff can outlast packet loss. */
const RETRANSMISSION_MS = 13 * SECOND
const MAX_RELAYS = 3
const NEVER = Number.POSITIVE_INFINITY

/** The causes for which a member may be taken for failed. */
export const OUTAGES: readonly CauseKind[] = ['partition', 'pause', 'crash', 'verdict', 'name in use', 'heavy loss']

export const ALL_CAUSES: readonly CauseKind[] = [...OUTAGES, 'delay', 'reset', 'broken link']

/** The timeline's record of one process. */
interface Status {
  isPaused: boolean
  /** The instances that it lists as live, by name. */
  readonly listed: Map<string, string | undefined>
  /** The processes that it has listed, or that have listed it, unless they have reaped each other since. */
  readonly met: Set<Process>
  readonly causes: Map<Process, Cause[]>
}

/**
 * Records which fault affected which pair of processes, and when. It is the only source of excuses for the checkers. A
 * cause starts with what the harness does, and never with what a node reports.
 */
export class Timeline {
  readonly causes: Cause[] = []
  /** The failure verdicts that no fault explains. */
  readonly falseVerdicts: string[] = []
  /** While this is set, the harness does only graceful things, so no cause begins. */
  isGraceful = false
  readonly #now: () => number
  readonly #isIntact: (a: Process, b: Process) => boolean
  readonly #statuses = new Map<Process, Status>()
  readonly #byInstance = new Map<string | undefined, Process>()
  /** The processes that have not exited, oldest first. */
  readonly #present: Process[] = []
  readonly #open = new Set<Cause>()
  readonly #impairments = new Set<{ readonly kind: CauseKind; readonly machine: number | undefined }>()

  constructor(now: () => number, isIntact: (a: Process, b: Process) => boolean) {
    this.#now = now
    this.#isIntact = isIntact
  }

  /** Returns the causes of some kinds that affected a pair of processes in a time span. */
  between(a: Process, b: Process, from: number, to: number, kinds: readonly CauseKind[] = OUTAGES): Cause[] {
    return (this.#status(a).causes.get(b) ?? []).filter(
      (cause) => cause.from <= to && cause.to >= from && kinds.includes(cause.kind),
    )
  }

  /** Returns the causes of some kinds that affected a process and any other in a time span. */
  around(process: Process, from: number, to: number, kinds: readonly CauseKind[] = OUTAGES): Cause[] {
    return [...this.#status(process).causes.keys()].flatMap((other) => this.between(process, other, from, to, kinds))
  }

  /** Returns whether any member may have taken a process for failed in a time span. */
  wasUnreachable(process: Process, from: number, to: number): boolean {
    return this.around(process, from, to).some(
      ({ kind, a }) => a === process || kind === 'partition' || kind === 'heavy loss',
    )
  }

  /** Returns whether two processes that have not exited can exchange messages now. */
  isConnected(a: Process, b: Process): boolean {
    const now = this.#now()
    return this.between(a, b, now, now, ['partition', 'pause']).every(({ healedAt }) => healedAt <= now)
  }

  /** Returns whether one process has ever listed the other. */
  haveMet(a: Process, b: Process): boolean {
    return this.#status(a).met.has(b)
  }

  start(process: Process): void {
    this.#statuses.set(process, { isPaused: false, listed: new Map(), met: new Set(), causes: new Map() })
    this.#byInstance.set(process.instance, process)
    for (const other of this.#present) this.#noteNamesake(process, other)
    this.#present.push(process)
    this.update()
  }

  /** Records that a process has crashed, or that its `leave()` has resolved. */
  exit(process: Process): void {
    if (!this.#present.includes(process)) return
    if (process.end?.how !== 'leave') for (const other of this.#present) this.#add('crash', process, other, true)
    this.#present.splice(this.#present.indexOf(process), 1)
    this.update()
  }

  setPaused(processes: readonly Process[], isPaused: boolean): void {
    for (const process of processes) this.#status(process).isPaused = isPaused
    this.update()
  }

  /** Records that the links of one machine, or all links, are impaired until the returned function is called. */
  impair(kind: 'heavy loss' | 'delay' | 'reset', machine?: number): () => void {
    const impairment = { kind, machine }
    this.#impairments.add(impairment)
    this.update()
    return () => {
      this.#impairments.delete(impairment)
      this.update()
    }
  }

  onMemberEvent(observer: Process, { type, member, at }: MemberEvent): void {
    const { listed, met } = this.#status(observer)
    const subject = this.#byInstance.get(member.instance)
    const isListed = type === 'join' || type === 'update'
    if (isListed) listed.set(member.name, member.instance)
    else listed.delete(member.name)
    if (subject === undefined || !this.#present.includes(observer)) return
    const hasExited = !this.#present.includes(subject)
    // A member that has missed the end of a process passes it on as alive.
    // A paused observer reads old gossip when it resumes.
    const [pause] = this.between(observer, observer, at, at, ['pause'])
    const since = Math.min(at, subject.end?.at ?? at, pause?.from ?? at)
    const isExplained = (): boolean =>
      this.wasUnreachable(subject, since, at) || (hasExited && this.around(subject, since, at).length > 0)
    if (type === 'fail' && !isExplained())
      this.falseVerdicts.push(`${observer.name} declared ${subject.name} failed at ${(at / SECOND).toFixed(3)} s`)
    else if (type === 'fail' && !hasExited) this.#add('verdict', subject, observer, true)
    else if (isListed && hasExited && isExplained()) this.#add('crash', subject, observer, true)
    if (isListed && hasExited) for (const successor of this.#present) this.#noteNamesake(successor, observer)
    if (type === 'reap' && !this.#lists(subject, observer)) {
      met.delete(subject)
      this.#status(subject).met.delete(observer)
    }
    const isFirstMeeting = isListed && !met.has(subject)
    if (isListed) {
      met.add(subject)
      this.#status(subject).met.add(observer)
    }
    if (type === 'reap' || (isFirstMeeting && this.#open.size > 0)) this.update()
    else for (const cause of this.#open) if (cause.a === observer || cause.b === observer) this.#closeIfOver(cause)
  }

  /** Starts and ends causes. Call it after each change to the links, the seeds or the processes. */
  update(): void {
    const current = new Set<Cause>()
    const note = (kind: CauseKind, a: Process, b: Process): void => {
      const same = this.#status(a).causes.get(b) ?? []
      const open = same.findLast((cause) => cause.kind === kind && cause.a === a && cause.healedAt === NEVER)
      current.add(open ?? this.#add(kind, a, b, false))
    }
    const apart = new Map(this.#present.map((process) => [process, new Set<Process>()]))
    for (const [i, younger] of this.#present.entries()) {
      if (this.#status(younger).isPaused) for (const other of this.#present) note('pause', younger, other)
      for (const older of this.#present.slice(0, i)) {
        const isApart = !this.#hasPath(older, younger) || !this.#canFind(younger, older, apart)
        if (isApart) {
          note('partition', older, younger)
          apart.get(older)?.add(younger)
          apart.get(younger)?.add(older)
        } else if (!this.#isIntact(older, younger)) note('broken link', older, younger)
        for (const { kind, machine = older.machine } of this.#impairments)
          if (machine === older.machine || machine === younger.machine) note(kind, older, younger)
      }
    }
    for (const cause of this.#open) {
      if (!current.has(cause)) cause.healedAt = Math.min(cause.healedAt, this.#now())
      this.#closeIfOver(cause)
    }
  }

  #status(process: Process): Status {
    return this.#statuses.get(process) as Status
  }

  #lists(observer: Process, subject: Process): boolean {
    return this.#status(observer).listed.get(subject.name) === subject.instance
  }

  #noteNamesake(process: Process, observer: Process): void {
    const listed = this.#byInstance.get(this.#status(observer).listed.get(process.name))
    if (listed !== undefined && listed.address !== process.address) this.#add('name in use', process, observer, true)
  }

  #isServing(process: Process): boolean {
    return process.end === undefined && !this.#status(process).isPaused
  }

  #hasPath(a: Process, b: Process): boolean {
    if (this.#isIntact(a, b)) return true
    const isLinked = (one: Process, other: Process): boolean => this.#isIntact(one, other) && this.haveMet(one, other)
    const relays = this.#present.filter((relay) => this.#isServing(relay))
    let reached = [a]
    for (let hops = 0; hops < MAX_RELAYS; hops++) {
      const previous = reached
      reached = relays.filter((relay) => previous.some((from) => isLinked(from, relay)))
      if (reached.some((relay) => isLinked(relay, b))) return true
    }
    return false
  }

  /** A newcomer finds a member through a seed that it can reach directly, or through a member that both have met. */
  #canFind(newcomer: Process, member: Process, apart: ReadonlyMap<Process, ReadonlySet<Process>>): boolean {
    if (this.haveMet(newcomer, member)) return true
    const leadsOn = (via: Process): boolean => this.#isServing(via) && apart.get(via)?.has(member) === false
    if (newcomer.seeds.some((seed) => this.#isIntact(newcomer, seed) && leadsOn(seed))) return true
    return [...this.#status(newcomer).met].some(
      (via) => leadsOn(via) && this.haveMet(via, member) && this.#hasPath(newcomer, via),
    )
  }

  #add(kind: CauseKind, a: Process, b: Process, isInstant: boolean): Cause {
    const from = this.#now()
    const cause = { kind, a, b, from, healedAt: isInstant ? from : NEVER, to: NEVER }
    if (this.isGraceful) return cause
    const causes = this.#status(a).causes.get(b) ?? []
    causes.push(cause)
    this.#status(a).causes.set(b, causes)
    this.#status(b).causes.set(a, causes)
    this.causes.push(cause)
    this.#open.add(cause)
    return cause
  }

  #closeIfOver(cause: Cause): void {
    const { a, b, healedAt } = cause
    const isRight = (observer: Process, subject: Process): boolean =>
      !this.#present.includes(observer) || this.#lists(observer, subject) === (subject.end === undefined)
    if (healedAt === NEVER || (a !== b && !(isRight(a, b) && isRight(b, a)))) return
    cause.to = this.#now() + (cause.kind === 'heavy loss' ? RETRANSMISSION_MS : AFTERMATH_MS)
    this.#open.delete(cause)
  }
}
