import type { Fault, MapHistory, Member, Operation, Side } from './history.ts'
import { type Call, findViolation } from './linearizability.ts'
import { TIMEOUT_MS } from './workload.ts'

/** A key's value, and the earliest and latest time at which it expires. After a partition, the value may be unknown. */
type State =
  | readonly [value: number | 'unknown', earliest: number, latest: number, versionIfRead?: number | undefined]
  | null

interface Span {
  readonly from: number
  readonly to: number
}

/** Stands for `Infinity`, which JSON lacks. */
const NEVER = 1e15
/** The time that a change needs to reach a backup, by which a failover can lengthen its TTL. */
const TRANSIT_MS = 200
/** How closely the members' clocks agree on the order of two changes. */
const CLOCK_MS = 200
/** The time in which a loss must be reported, after its faults have ended. */
const REPORT_MS = 30_000
/** A member without a disk that is cut off for this long is given up, as if it had crashed. */
const GIVE_UP_MS = 60_000
/** The errors after which an operation may have taken effect. */
const INDETERMINATE = ['ERR_TIMEOUT', 'ERR_CLOSED', 'ERR_MEMBER_LOST', 'ERR_NO_QUORUM']

/** Judges a history against the guarantees of the guide. See README.md. */
export function* mapViolations(history: MapHistory, faults: readonly Fault[], now: number): Iterable<string> {
  const judge = new Judge(history, faults, now)
  for (const operation of history.operations)
    if (!judge.mayEndAsItDid(operation)) yield `an operation failed or hung without a cause: ${describe(operation)}`
  for (const at of history.losses)
    if (!judge.mayReportLoss(at))
      yield `a loss was reported at ${at.toFixed(1)} ms, although a holder of every key remained`
  for (const key of new Set(history.operations.map((operation) => operation.key))) {
    const operations = history.operations.filter((operation) => operation.key === key)
    const parts = [judge.stepsOf(operations), ...history.sides.map((side) => judge.stepsOn(side, operations))]
    let operation: Operation | undefined
    try {
      operation = parts.map((steps) => findViolation<State, Step>(steps, null)?.operation).find(Boolean)
    } catch (error) {
      yield `${key}: ${String(error)}` // a failure of this seed, which lets the others run
    }
    if (operation === undefined) continue
    const before = operations.filter(({ start }) => start <= (operation.end ?? now)).slice(-8)
    yield [`not linearizable: ${describe(operation)}, after`, ...before.map(describe)].join('\n  ')
  }
}

interface Step extends Call<State> {
  readonly operation?: Operation
}

class Judge {
  readonly #history: MapHistory
  readonly #faults: readonly Fault[]
  readonly #now: number
  /** The times in which all holders of a key may have been gone. */
  readonly #outages: Span[]
  /** The times in which two sides may have served a key. */
  readonly #splits: Span[]

  constructor(history: MapHistory, faults: readonly Fault[], now: number) {
    const { members, setup } = history
    this.#history = history
    this.#faults = faults.map((fault) => ({ ...fault, to: Math.min(fault.to, now) }))
    this.#now = now
    const reported = members.flatMap(({ end, endedAt = 0, exitedAt = 0 }, client): Fault[] =>
      end === 'reported' ? [{ kind: 'crash', client, from: endedAt, to: exitedAt + REPORT_MS }] : [],
    )
    const partitions = this.#of('partition')
    const absences = [...this.#of('crash', 'pause'), ...reported, ...this.#givenUp()]
    const isOutage = (fault: Fault): boolean => {
      const absent = new Set(absences.filter((other) => overlap(other, fault)).map(({ client }) => client))
      const others = members.filter((member, client) => !absent.has(client) && isReady(member, fault.from))
      return absent.size > setup.backups || others.length === 0 || partitions.some((other) => overlap(other, fault))
    }
    const outages = absences.filter(isOutage)
    const crashes = [...outages.filter(({ kind }) => kind === 'crash'), ...reported]
    this.#outages = [...new Set(crashes.map(secondOf))].flatMap((second) =>
      joined(crashes.filter((crash) => secondOf(crash) === second)),
    )
    const paused = outages.filter(({ kind }) => kind === 'pause')
    this.#splits = setup.requireQuorum ? [] : joined([...partitions, ...paused])
  }

  /**
   * Returns a crash for each long partition that has cut more members off than there are backups. A member without a disk
   * has no quorum by itself, so only a side of several members can give the others up.
   */
  #givenUp(): Fault[] {
    const { members, setup } = this.#history
    if (!setup.requireQuorum || setup.hasDisks === true) return []
    const long = this.#of('partition').filter(({ peer, from, to }) => peer !== undefined && to - from >= GIVE_UP_MS)
    const cutOff = long.flatMap((fault) => [fault, { ...fault, client: fault.peer ?? -1, peer: fault.client ?? -1 }])
    return cutOff.flatMap((fault) => {
      const atOnce = cutOff.filter((other) => other.peer === fault.peer && overlap(other, fault))
      const missing = new Set(atOnce.map(({ client }) => client))
      const side = members.filter((member, client) => !missing.has(client) && member.startedAt <= fault.to)
      const mayLoseKeys = missing.size > setup.backups && side.length > 1
      return mayLoseKeys ? { ...fault, kind: 'crash' as const, from: fault.from + GIVE_UP_MS } : []
    })
  }

  mayReportLoss(at: number): boolean {
    const withinMs = this.#history.setup.requireQuorum ? Infinity : REPORT_MS // the holders must be known to be gone
    return [...this.#outages, ...this.#splits].some(({ from, to }) => at >= from && at <= to + withinMs)
  }

  /** A crash of up to `backups` members fails no operation. */
  mayEndAsItDid({ client, start, end, code }: Operation): boolean {
    const { members, setup } = this.#history
    const { exitedAt = this.#now, endedAt = Infinity } = members[client] as Member
    const span = { from: start, to: end ?? exitedAt }
    const during = (...kinds: Fault['kind'][]): boolean => this.#of(...kinds).some((fault) => overlap(fault, span))
    if (end === undefined) return exitedAt - start <= TIMEOUT_MS + CLOCK_MS || during('pause')
    if (code === undefined) return true
    if (code === 'ERR_FILE') return during('no disk')
    if (code === 'ERR_CLOSED') return endedAt <= end
    const isUnavailable = code === 'ERR_UNAVAILABLE' || code === 'ERR_MEMBER_LOST'
    if (isUnavailable && setup.requireQuorum && this.#outages.some(({ from }) => from <= end)) return true
    const lacksQuorum = code === 'ERR_EMPTY_RING' && setup.requireQuorum
    if ((INDETERMINATE.includes(code) || lacksQuorum) && this.#outages.some((outage) => overlap(outage, span)))
      return true
    // When all members stop, a request that has been sent once reports the empty ring as `ERR_MEMBER_LOST`.
    const isEmpty = code === 'ERR_EMPTY_RING' || (code === 'ERR_MEMBER_LOST' && setup.hasDisks && endedAt <= end)
    if (isEmpty && !members.some((member) => isReady(member, start) && isReady(member, end))) return true
    return (
      [...INDETERMINATE, 'ERR_EMPTY_RING', 'ERR_UNAVAILABLE'].includes(code) && during('partition', 'pause', 'minority')
    )
  }

  stepsOf(operations: readonly Operation[]): Step[] {
    const { setup } = this.#history
    const pauses = setup.requireQuorum ? [] : this.#of('pause')
    const steps: Step[] = []
    const spans = operations.map((operation) => ({
      operation,
      from: operation.start,
      to: this.#latestEffect(operation),
    }))
    // An operation that has seen a side of a partition extends the time in which the sides may differ.
    const splits = joined([...this.#splits, ...spans]).filter((span) => this.#splits.some((one) => overlap(one, span)))
    for (const split of splits)
      steps.push(
        this.#merge(
          split,
          operations.filter(({ start }) => start >= split.from && start <= split.to),
        ),
      )
    for (const outage of this.#outages.filter((span) => this.#isReported(span))) {
      const results: State[] = this.#hasOnlyOlderCopies(outage) ? [null, ['unknown', 0, NEVER]] : [null]
      steps.push({ start: outage.from, end: outage.to + REPORT_MS, isOptional: true, step: () => results })
    }
    for (const { operation, ...span } of spans) {
      const isCertain = operation.end !== undefined && operation.code === undefined
      if (splits.some((split) => overlap(split, span)) || (!isCertain && !mayChange(operation))) continue
      if (!mayChange(operation) && pauses.some((pause) => overlap(pause, span))) continue // a paused owner may read old data
      this.#add(steps, operation, span, isCertain)
    }
    return steps
  }

  /** One side of a partition is linearizable by itself, from whatever copy it has started with. */
  stepsOn(side: Side, operations: readonly Operation[]): Step[] {
    const { clients, from, to } = side
    const steps: Step[] = [
      { start: from - 1, end: from - 1, isOptional: false, step: () => [null, ['unknown', 0, NEVER]] },
    ]
    for (const operation of operations.filter(({ client }) => clients.includes(client))) {
      const span = { from: operation.start, to: this.#latestEffect(operation) }
      const isCertain =
        operation.end !== undefined && operation.code === undefined && span.from >= from && span.to <= to
      if (isCertain || (overlap(span, side) && mayChange(operation))) this.#add(steps, operation, span, isCertain)
    }
    return steps
  }

  /** One client's operations on a key take effect in the order of their calls. */
  #add(steps: Step[], operation: Operation, span: Span, isCertain: boolean): void {
    const isEarlier = (other: Step): boolean => other.operation?.client === operation.client && !other.isOptional
    const after = steps.findLast(isEarlier)
    const hasRead = operation.read !== undefined && steps.some((other) => other.operation === operation.read)
    const step = (state: State): State[] => this.#step(state, operation, span, isCertain, hasRead)
    steps.push({ operation, start: span.from, end: span.to, isOptional: !isCertain, after, step })
  }

  #of(...kinds: Fault['kind'][]): Fault[] {
    return this.#faults.filter(({ kind }) => kinds.includes(kind))
  }

  /** Returns whether all members that survive an outage were paused through it, so that none knows what they missed. */
  #hasOnlyOlderCopies(outage: Span): boolean {
    const survivors = this.#history.members.flatMap((member, client) =>
      isReady(member, outage.from) && isReady(member, outage.to) ? client : [],
    )
    const pauses = this.#of('pause').filter((pause) => overlap(pause, outage))
    return survivors.length > 0 && survivors.every((client) => pauses.some((pause) => pause.client === client))
  }

  /** A loss needs an event, or a report by `leave()`, unless no member was there to see it. */
  #isReported({ from, to }: Span): boolean {
    const { losses, members } = this.#history
    return (
      losses.some((at) => at >= from) ||
      members.some(({ end, exitedAt = 0 }) => end === 'reported' && exitedAt >= from && exitedAt <= to) ||
      this.#splits.some((split) => overlap(split, { from, to })) ||
      !members.some((member) => isReady(member, from) && isReady(member, to))
    )
  }

  /** An operation with an unknown outcome can take effect until the faults that held it up have ended. */
  #latestEffect({ client, start, end, code }: Operation): number {
    if (end !== undefined && code === undefined) return end
    const span = { from: start, to: end ?? this.#history.members[client]?.exitedAt ?? this.#now }
    return Math.max(
      span.to + TRANSIT_MS,
      ...joined(this.#faults).flatMap((fault) => (overlap(fault, span) ? fault.to : [])),
    )
  }

  /**
   * After a partition, a key has the value of its latest unexpired change. An unchanged key keeps its value. A key that
   * several clients have changed may be empty instead, if that is reported.
   */
  #merge(split: Span, operations: readonly Operation[]): Step {
    const changes = operations.filter((operation) => mayChange(operation) || operation.input.type === 'delete')
    const isLossy = this.#outages.some((outage) => overlap(outage, split))
    const certain = changes.filter((one) => one.code === undefined && one.end !== undefined && mayChange(one))
    // An increment sets a TTL only if it creates the key.
    const hasExpired = ({ input, output, start }: Operation): boolean =>
      (input.type === 'set' || (input.type === 'increment' && output === 1)) &&
      start + (input.ttlMs ?? Infinity) <= split.to
    // A client's expired write leaves no trace of its earlier ones either, so the other side's older change is the latest.
    // That write can also be the last of all, if its client is on the same side.
    const hasVanished = (one: Operation): boolean =>
      [certain.findLast(({ client }) => client === one.client), certain.at(-1)].some((last) =>
        hasExpired(last as Operation),
      )
    const replaces = (later: Operation, one: Operation): boolean =>
      later.start > this.#latestEffect(one) + CLOCK_MS && (later.client === one.client || !hasVanished(later))
    const latest = changes.filter((one) => !certain.some((later) => replaces(later, one)))
    const hasTtl = operations.some(({ input }) => 'ttlMs' in input)
    const results = latest.map(({ input, output }): State => {
      if (input.type === 'delete') return null
      const value = input.type === 'set' ? input.value : typeof output === 'number' ? output : 'unknown'
      return [value, hasTtl ? 0 : NEVER, NEVER]
    })
    const hasDiverged = new Set(changes.map(({ client }) => client)).size > 1
    if (hasDiverged && this.#history.losses.some((at) => at >= split.from)) results.push(null)
    const step = (state: State): State[] => {
      if (isLossy) return [null, ['unknown', 0, NEVER]]
      return [...(certain.length === 0 ? [state] : []), ...results]
    }
    return { start: split.from, end: split.to, isOptional: false, step }
  }

  /** @param hasRead - Whether the read that gave the operation's condition is judged too, and so has named its state. */
  #step(state: State, operation: Operation, span: Span, isCertain: boolean, hasRead: boolean): State[] {
    const { input, output } = operation
    const ttlMs = 'ttlMs' in input ? input.ttlMs : undefined
    const expiry = ttlMs === undefined ? ([NEVER, NEVER] as const) : ([span.from + ttlMs, span.to + ttlMs] as const)
    const gives = (result: unknown): boolean => !isCertain || output === result
    const mayBeExpired = state === null || state[1] <= span.to
    const mayBeLive = state !== null && span.from <= state[2] + this.#delayBefore(state[2], span.from)
    return [...(mayBeExpired ? [null] : []), ...(mayBeLive ? [state] : [])].flatMap((current): State[] => {
      const [known, earliest = 0, latest = 0, version] = current ?? []
      if (input.type === 'delete') return gives(current !== null) ? [null] : []
      if (input.type === 'expire') return gives(current !== null) ? [current && [current[0], ...expiry]] : []
      if (input.type === 'set') {
        const isUnnamed = current !== null && version === undefined && (!hasRead || known === 'unknown')
        const outcomes =
          typeof input.if === 'number'
            ? [version === input.if, ...(isUnnamed ? [true] : [])]
            : [input.if === undefined || (current !== null) === (input.if === 'present')]
        return outcomes.filter(gives).map((holds) => (holds ? [input.value, ...expiry] : current))
      }
      const step = Number(input.type === 'increment')
      if (known === 'unknown')
        return !isCertain
          ? [current]
          : typeof output === 'number'
            ? [[output, earliest, latest, operation.version]]
            : []
      if (known === undefined) return step === 0 ? (gives(undefined) ? [null] : []) : gives(1) ? [[1, ...expiry]] : []
      if (step === 0 && version !== undefined && version !== operation.version) return []
      return gives(known + step) ? [[known + step, earliest, latest, operation.version]] : []
    })
  }

  /** A TTL is never shorter than requested. A failover lengthens it by the time that its change spent on the way. */
  #delayBefore(expiresAt: number, at: number): number {
    const span = { from: expiresAt - TIMEOUT_MS, to: at }
    const delays = joined(this.#of('pause', 'delay', 'partition', 'reset')).filter((fault) => overlap(fault, span))
    return TRANSIT_MS + delays.reduce((sum, { from, to }) => sum + to - from, 0)
  }
}

/** Returns whether an operation has changed its key, or may have. */
function mayChange({ input, output, code, end }: Operation): boolean {
  if (input.type === 'get') return false
  return end === undefined || (code === undefined ? output !== false : INDETERMINATE.includes(code))
}

function isReady({ readyAt = Infinity, endedAt = Infinity }: Member, at: number): boolean {
  return readyAt <= at && at < endedAt
}

function secondOf({ from }: Span): number {
  return Math.floor(from / 1000)
}

function overlap(a: Span, b: Span): boolean {
  return a.from <= b.to && b.from <= a.to
}

/** Joins the spans that overlap. */
function joined(spans: readonly Span[]): Span[] {
  const result: { from: number; to: number }[] = []
  for (const { from, to } of spans.toSorted((a, b) => a.from - b.from)) {
    const last = result.at(-1)
    if (last !== undefined && from <= last.to) last.to = Math.max(last.to, to)
    else result.push({ from, to })
  }
  return result
}

function describe({ client, key, input, start, end, output, code }: Operation): string {
  return `${key} ${JSON.stringify(input)} by ${client} from ${start.toFixed(1)} to ${end?.toFixed(1)}: ${code ?? output}`
}
