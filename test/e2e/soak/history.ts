/** The faults, in the order in which they are repeated. A short pause is below the pause tolerance. */
export const FAULTS = [
  'deploy of shops',
  'kill of a shop',
  'short pause',
  'partition of a shop',
  'deploy of agents',
  'long pause',
  'kill of an agent',
  'partition of an agent',
] as const

/** One of {@link FAULTS}. */
export type FaultKind = (typeof FAULTS)[number]

/** A fault, from its start until every process lists the same members again. Times are from `Date.now()`. */
export interface Fault {
  readonly kind: FaultKind
  /** The process that was killed, paused or partitioned. */
  readonly victim: string
  readonly start: number
  end: number
}

/** A client's request to one process. */
export interface Operation {
  readonly server: string
  readonly start: number
  readonly end: number
  /** The quantity in the cart, or the version of the products. It is undefined if the request failed. */
  readonly value?: number
  readonly error?: string
}

/** A log line. */
export interface Warning {
  readonly server: string
  readonly at: number
  /** Its error code, or else its message. */
  readonly code: string
  /** The member that it is about, or an empty string. */
  readonly member: string
  readonly line: string
}

/** A process's resource usage at one moment. */
export type Sample = Readonly<Record<'heap' | 'descriptors' | 'timers' | 'disk', number>>

/** Everything that the clients and the processes reported. */
export interface History {
  readonly faults: Fault[]
  /** The additions to each customer's cart. A customer sends one request at a time. */
  readonly carts: Record<string, Operation[]>
  /** The quantities in the socket.io events about the cart of {@link WATCHED_CUSTOMER}. */
  readonly events: { readonly at: number; readonly value: number }[]
  readonly invalidations: Operation[]
  readonly reads: Operation[]
  /** The scheduled time of each run of the job, which is due every second. */
  readonly runs: number[]
  /** The log lines above the level `info`, and all other output. */
  readonly warnings: Warning[]
  /** One sample per fault, for each process that is never restarted. */
  readonly samples: Record<string, Sample[]>
  /** The problems that the run itself noticed, such as replicas that did not converge. */
  readonly problems: string[]
}

/** The customer whose device is connected with socket.io. */
export const WATCHED_CUSTOMER = 'customer-0'

/** The default of the cache option `maxStaleMs`. */
const MAX_STALE_MS = 10_000
/** How long a subscriber waits for a failed publisher before it reports a gap. */
const RETENTION_MS = 60_000
/** The default of the cache option `failedTimeoutMs`. The caches wait so long for a shop that was killed on another host. */
const FAILED_TIMEOUT_MS = 300_000

/** The faults in which a shop is declared failed. Events may then be late or lost, and a singleton may overlap. */
const SHOP_FAILURES: readonly FaultKind[] = ['kill of a shop', 'partition of a shop', 'long pause']
const FAILURES: readonly FaultKind[] = [...SHOP_FAILURES, 'kill of an agent', 'partition of an agent']

/** The warnings that a fault explains while it lasts. One about a member must be from or about the victim. */
const EXPLAINED: Readonly<Record<string, readonly FaultKind[]>> = {
  ERR_HANDOFF_CONFLICT: ['partition of a shop', 'long pause'],
  ERR_MEMBER_LOST: SHOP_FAILURES, // the shop logs each failed request
  ERR_MISSED_MESSAGES: ['kill of a shop'],
  'member failed': FAILURES,
}

/** A suspicion is not a verdict, and changes nothing. Any fault can cause one, because a starting process stalls too. */
const SUSPICIONS = new Set(['member suspected', 'refuted a suspicion about this node'])

/** By how much a resource may rise from the third quarter of the samples to the fourth, besides 2%. */
const NOISE: Sample = { heap: 2 ** 19, descriptors: 2, timers: 5, disk: 2 ** 16 }

/** Returns a description of each violation. */
export function judge(history: History): string[] {
  const checks = [judgeCarts, judgeEvents, judgeCache, judgeRuns, judgeWarnings, judgeResources]
  return [...history.problems, ...checks.flatMap((check) => [...check(history)])]
}

/** Returns the median of a resource in the third and in the fourth quarter of the samples. */
export function lastQuarters(samples: readonly Sample[], resource: keyof Sample): [number, number] {
  const median = (from: number, to: number): number => {
    const values = samples.slice(from * samples.length, to * samples.length).map((sample) => sample[resource])
    return values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN
  }
  return [median(0.5, 0.75), median(0.75, 1)]
}

function faultsBetween({ faults }: History, kinds: readonly FaultKind[], start: number, end: number): Fault[] {
  return faults.filter((fault) => kinds.includes(fault.kind) && fault.start <= end && fault.end >= start)
}

/**
 * The carts are in a sharded map, so each request adds exactly one, through deploys, kills and pauses. Only a request to
 * the failed shop may fail, and only a customer who uses both sides of a partition may lose additions.
 */
function* judgeCarts(history: History): Iterable<string> {
  for (const [customer, operations] of Object.entries(history.carts)) {
    const usedVictim = ({ victim, start, end }: Fault): boolean =>
      operations.some((op) => op.server === victim && op.start <= end && op.end >= start)
    let last = 0
    let highest = 0
    let unknown = 0
    let lastAt = 0
    for (const { server, start, end, value, error } of operations) {
      const where = `${customer} on ${server} at ${timeOf(start)}`
      if (value === undefined) {
        const isVictim = faultsBetween(history, SHOP_FAILURES, start, end).some(({ victim }) => victim === server)
        if (!isVictim) yield `failed request: ${where}: ${error}`
        unknown++
        highest++
        continue
      }
      const mayBeLost = faultsBetween(history, ['partition of a shop'], lastAt, end).some(usedVictim)
      const [min, max] = mayBeLost ? [1, highest + 1] : [last + 1, last + unknown + 1]
      if (value < min || value > max) yield `wrong cart: ${where} has ${value} after ${last}`
      last = value
      highest = mayBeLost ? Math.max(highest, value) : value
      unknown = 0
      lastAt = start
    }
  }
}

/** While no shop fails, the device gets one event for each addition. */
function* judgeEvents(history: History): Iterable<string> {
  const withinMs = 10_000
  for (const { start, end, value } of history.carts[WATCHED_CUSTOMER] ?? []) {
    if (value === undefined || faultsBetween(history, SHOP_FAILURES, start, end + withinMs).length > 0) continue
    const { length } = history.events.filter((one) => one.value === value && one.at >= start && one.at < end + withinMs)
    if (length !== 1) yield `wrong events: ${length} for the addition at ${timeOf(start)}`
  }
}

/** The staleness bound of the cache holds through every fault. */
function* judgeCache({ invalidations, reads }: History): Iterable<string> {
  for (const { server, start, value } of reads) {
    const due = invalidations.findLast((one) => one.value !== undefined && one.end + MAX_STALE_MS < start)?.value ?? 0
    if (value !== undefined && value < due) yield `stale read: ${server} at ${timeOf(start)} has ${value}, not ${due}`
  }
}

/** While no shop fails, the job is neither skipped nor repeated. */
function* judgeRuns(history: History): Iterable<string> {
  const runs = history.runs.toSorted((a, b) => a - b)
  for (const [i, time] of runs.entries()) {
    const previous = runs[i - 1] ?? time - 1000
    // A run that was due just before a fault can still be in progress.
    if (time - previous !== 1000 && faultsBetween(history, SHOP_FAILURES, previous, time + 1000).length === 0)
      yield `wrong schedule: the run of ${timeOf(time)} is ${time - previous} ms after the previous one`
  }
}

function* judgeWarnings(history: History): Iterable<string> {
  for (const { server, at, code, member, line } of history.warnings) {
    const causedAt = code === 'ERR_MISSED_MESSAGES' ? at - RETENTION_MS : at
    const isStarting = at < (history.faults[0]?.start ?? 0)
    if (SUSPICIONS.has(code) && (isStarting || faultsBetween(history, FAULTS, at, at).length > 0)) continue
    const isPaused = faultsBetween(history, ['long pause'], at, at).some(({ victim }) => victim === server)
    if (isPaused && code === 'ERR_SINGLETON_FAILED' && line.includes('the process had paused')) continue
    // A shop that is cut off serves the keys that only the other shops have as empty. No other shop may lose keys.
    const isCutOff = faultsBetween(history, ['partition of a shop'], at, at).some(({ victim }) => victim === server)
    if (isCutOff && code === 'ERR_KEYS_LOST') continue
    const kills = faultsBetween(history, ['kill of a shop'], at - FAILED_TIMEOUT_MS - 30_000, at - FAILED_TIMEOUT_MS)
    if (kills.some(({ victim }) => line.includes(`the caches have stopped waiting for ${victim}:`))) continue
    const faults = faultsBetween(history, EXPLAINED[code] ?? [], causedAt, causedAt)
    if (!faults.some(({ victim }) => member === '' || member === victim || server === victim))
      yield `unexplained warning: ${server} at ${timeOf(at)}: ${line.slice(0, 400)}`
  }
}

function* judgeResources({ samples }: History): Iterable<string> {
  for (const [server, all] of Object.entries(samples)) {
    for (const resource of Object.keys(NOISE) as (keyof Sample)[]) {
      const [before, after] = lastQuarters(all, resource)
      const isFlat = after <= 1.02 * before + NOISE[resource]
      if (!isFlat) yield `growth: the ${resource} of ${server} rose from ${before} to ${after}`
    }
  }
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString().slice(11, 23)
}
