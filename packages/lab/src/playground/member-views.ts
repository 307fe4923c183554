import type { PartitionView, Storm } from 'hearsay'
import { formatMs, log10 } from 'hearsay-common'
import type { MembershipEvent } from 'hearsay/core'
import type { QuarantinedMember } from 'hearsay/unstable'
import { nodeIndex, nodeName } from '../layers/membership.ts'
import { emptyCurve, TimeSeries, upTo } from './curves.ts'
import { type Counter, type Curve, OPINIONS } from './frame.ts'
import type { Scene } from './scene.ts'

/** The node events that affect a frame. */
export type NodeEvent =
  | MembershipEvent
  | { readonly type: 'quarantine'; readonly quarantine: QuarantinedMember }
  | { readonly type: 'release'; readonly release: { readonly name: string } }
  | { readonly type: 'partition'; readonly view: PartitionView }
  | { readonly type: 'storm'; readonly storm: Storm }

/** Indexes into {@link OPINIONS}. */
const UNKNOWN = 0
const ALIVE = 1
const SUSPECT = 2
const FAILED = 3
const LEFT = 4
const QUARANTINED = 5
const STEP_MS = 250
const MAX_STEPS = 480

/**
 * The detection times for one member's crash, in milliseconds. Each observer has two: the time until it suspected the
 * member, and the time until it declared the member failed.
 */
interface Detection {
  readonly member: number
  readonly at: number
  readonly observers: number
  readonly suspected: Map<number, number>
  readonly failed: Map<number, number>
}

/** Tracks what each node believes about every other node, based on the nodes' events. Logs the important changes. */
export class MemberViews {
  readonly #scene: Scene
  /** The opinions, indexed by observer and then by member. */
  readonly #rows: Uint8Array[]
  readonly #quarantines: Set<number>[]
  /** The latest incarnation that was logged, keyed by event kind and member. */
  readonly #logged = new Map<string, number>()
  readonly #series = new TimeSeries()
  readonly #mistakes = { suspicions: 0, failures: 0 }
  #detection: Detection | undefined
  /** Whether, at the last sample, a running node listed another running node as failed. */
  #isDivided = false

  constructor(scene: Scene) {
    const { nodes } = scene.run
    this.#scene = scene
    this.#rows = Array.from({ length: nodes }, () => new Uint8Array(nodes).fill(ALIVE))
    this.#quarantines = Array.from({ length: nodes }, () => new Set())
  }

  /** Starts to measure the detection of a crash. */
  onCrash(member: number): void {
    const { now, running } = this.#scene
    this.#detection = { member, at: now, observers: running.length, suspected: new Map(), failed: new Map() }
  }

  /** Resets a restarted node's view of the members, because a new process knows only itself. */
  onRestart(node: number): void {
    this.#rows[node]?.fill(UNKNOWN).fill(ALIVE, node, node + 1)
    this.#quarantines[node]?.clear()
    for (const kind of ['suspect', 'failed', 'back']) this.#logged.delete(`${kind} ${node}`)
  }

  onEvent(observer: number, event: NodeEvent): void {
    const name = nodeName(observer)
    if (event.type === 'quarantine') {
      const member = nodeIndex(event.quarantine.name)
      if (!this.#quarantines.some((set) => set.has(member)))
        this.#scene.log.add('warn', `${name} quarantines ${nodeName(member)}: ${event.quarantine.reason}.`)
      this.#quarantines[observer]?.add(member)
    } else if (event.type === 'release') this.#quarantines[observer]?.delete(nodeIndex(event.release.name))
    else if (event.type === 'member-joined') this.#set(observer, event.member, ALIVE)
    else if (event.type === 'member-refuted') this.#set(observer, event.member, ALIVE)
    else if (event.type === 'member-suspected') this.#set(observer, event.member, SUSPECT, event.from)
    else if (event.type === 'member-gone')
      this.#set(observer, event.member, event.member.state === 'left' ? LEFT : FAILED)
  }

  sample(): void {
    const { running, log } = this.#scene
    const wasDivided = this.#isDivided
    this.#isDivided = running.some((node) => running.some((member) => this.#rows[node]?.[member] === FAILED))
    if (wasDivided && !this.#isDivided) log.add('ok', 'No running node is listed as failed any more.')
    const sizes = running.map((node) => this.#count(node, ALIVE) + this.#count(node, SUSPECT))
    this.#series.add(Math.max(0, ...sizes), sizes.length === 0 ? 0 : Math.min(...sizes), running.length)
  }

  opinions(observer: number | undefined): Uint8Array {
    const observers = observer === undefined ? this.#scene.running : [observer]
    const votes = this.#rows.map(() => OPINIONS.map(() => 0))
    for (const node of observers) {
      for (const [member, tally] of votes.entries()) {
        const opinion = this.#rows[node]?.[member] ?? UNKNOWN
        if (member !== node || observers.length === 1) tally[opinion] = (tally[opinion] ?? 0) + 1
      }
      for (const member of this.#quarantines[node] ?? []) votes[member]?.fill(1, QUARANTINED)
    }
    return Uint8Array.from(votes, ([, alive = 0, suspect = 0, failed = 0, left = 0, quarantined = 0]) => {
      if (failed + left > alive + suspect) return left > failed ? LEFT : FAILED
      if (quarantined > 0) return QUARANTINED
      if (suspect > 0) return SUSPECT
      return alive > 0 ? ALIVE : UNKNOWN
    })
  }

  matrix(): Uint8Array {
    const { length } = this.#rows
    const matrix = new Uint8Array(length * length)
    for (const node of this.#scene.running) {
      matrix.set(this.#rows[node] ?? [], node * length)
      for (const member of this.#quarantines[node] ?? []) matrix[node * length + member] = QUARANTINED
    }
    return matrix
  }

  counters(): Counter[] {
    return [
      { label: 'False suspicions', value: this.#mistakes.suspicions, unit: 'times' },
      { label: 'False failures', value: this.#mistakes.failures, unit: 'times' },
    ]
  }

  details(observer: number): Counter[] {
    const labels = [
      ['Sees as alive', ALIVE],
      ['Suspects', SUSPECT],
      ['Sees as failed', FAILED],
    ] as const
    return labels.map(([label, opinion]) => ({ label, value: this.#count(observer, opinion), unit: 'members' }))
  }

  curves(): Curve[] {
    const note =
      'The members that running nodes list as alive or suspect. The lines meet when all nodes agree with reality.'
    const chart = { id: 'members', title: 'Size of the member lists', note, unit: 'members' } as const
    return [this.#detectionCurve(), this.#series.toCurve(chart, ['Largest list', 'Smallest list', 'Running nodes'], 2)]
  }

  #count(observer: number, opinion: number): number {
    return this.#rows[observer]?.reduce((sum, other) => sum + Number(other === opinion), 0) ?? 0
  }

  #set(
    observer: number,
    { node, incarnation }: { node: string; incarnation: number },
    opinion: number,
    accuser = '',
  ): void {
    const { log, groups } = this.#scene
    const member = nodeIndex(node)
    const row = this.#rows[observer] as Uint8Array
    const before = row[member]
    row[member] = opinion
    const isFirst = (kind: string): boolean => {
      const key = `${kind} ${member}`
      if (incarnation <= (this.#logged.get(key) ?? -1)) return false
      this.#logged.set(key, incarnation)
      return true
    }
    const isFalse = this.#scene.isRunning(member)
    const reason = groups[observer] === groups[member] ? `, although ${node} is running` : ' across the partition'
    const remark = isFalse ? reason : ''
    if (opinion === SUSPECT && isFirst('suspect')) {
      this.#mistakes.suspicions += Number(isFalse)
      log.add('warn', `${accuser} suspects ${node}${remark}.`)
    } else if (opinion === FAILED && isFirst('failed')) {
      this.#mistakes.failures += Number(isFalse)
      log.add('bad', `${nodeName(observer)} declares ${node} failed${remark}.`)
    } else if (opinion === ALIVE && before !== ALIVE && before !== UNKNOWN && isFirst('back')) {
      log.add(
        'ok',
        before === SUSPECT ? `${node} refutes the suspicion.` : `${nodeName(observer)} sees ${node} alive again.`,
      )
    }
    if (opinion === SUSPECT || opinion === FAILED) this.#detect(observer, member, opinion === FAILED)
  }

  #detect(observer: number, member: number, isFailed: boolean): void {
    const { now, log, sim } = this.#scene
    if (this.#detection?.member !== member || sim?.nodes[member]?.state !== 'crashed') return
    const { at, suspected, failed } = this.#detection
    if (!suspected.has(observer)) suspected.set(observer, now - at)
    if (!isFailed || failed.has(observer)) return
    failed.set(observer, now - at)
    if (!this.#scene.running.every((node) => failed.has(node))) return
    log.add('ok', `All running nodes know that ${nodeName(member)} has failed, ${formatMs(now - at)} after its crash.`)
  }

  /** Plots, over time, how many nodes have detected the latest crash. Also shows SWIM's theoretical mean. */
  #detectionCurve(): Curve {
    const { now, run } = this.#scene
    if (this.#detection === undefined)
      return emptyCurve('detection', 'Detection of the latest crash', 'Crash a node to see how the others detect it.')
    const { member, at, observers, suspected, failed } = this.#detection
    const {
      probeIntervalMs: period,
      suspicionMult,
      extensions,
    } = run.settings as {
      probeIntervalMs: number
      suspicionMult: number
      extensions: boolean
    }
    const timeoutMs = suspicionMult * (extensions ? 1 : Math.max(1, log10(run.nodes))) * period
    const endMs = Math.max(timeoutMs + 5 * period, ...failed.values(), ...suspected.values())
    const stepMs = STEP_MS * Math.ceil(endMs / STEP_MS / MAX_STEPS)
    const times = upTo(Math.ceil(endMs / stepMs) + 1).map((step) => step * stepMs)
    const measured = (delays: Map<number, number>): (number | null)[] => {
      const all = [...delays.values()]
      return times.map((ms) => (ms > now - at ? null : all.filter((delay) => delay <= ms).length))
    }
    const expected = (afterMs: number): number[] =>
      times.map((ms) => observers * Math.max(0, 1 - Math.exp((afterMs - ms) / period)))
    return {
      id: 'detection',
      title: `Detection of the crash of ${nodeName(member)}`,
      note: `The theory is SWIM’s mean over many crashes, with instant gossip: a probe fails at the end of its interval, and a confirmed suspicion lasts ${formatMs(timeoutMs)}. A single crash gives a step instead of a slope.`,
      x: { label: 'Time since the crash', unit: 's', values: times.map((ms) => ms / 1000) },
      unit: 'nodes',
      series: [
        { label: 'Have suspected it', isTheory: false, values: measured(suspected) },
        { label: 'Have declared it failed', isTheory: false, values: measured(failed) },
        { label: 'Suspicion in theory', isTheory: true, values: expected(period) },
        { label: 'Failure in theory', isTheory: true, values: expected(period + timeoutMs) },
      ],
    }
  }
}
