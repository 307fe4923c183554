/** Runs up to six start-up state machines in a model of the network and of membership. See node/startup/README.md. */
import { Rng, randomInt } from 'hearsay-common'
import { graceOf, type StartupEnv } from '../../../packages/hearsay/src/node/startup/protocol/env.ts'
import { Startup } from '../../../packages/hearsay/src/node/startup/protocol/startup.ts'

const SWIM = { pauseToleranceMs: 4000, probeIntervalMs: 1000 }
const LAYOUTS = [
  'one seed',
  'several seeds',
  'none on the first',
  'all others',
  'the next one',
  'two machines',
] as const
/** The faults, of which all but the stranger end within the pause tolerance, or on two machines within 30 seconds. */
export const FAULTS = ['none', 'pause', 'outage', 'slow lookups', 'stranger'] as const
const STRANGER = '10.0.9.9:1'
const READY_WITHIN_MS = { together: 60_000, alone: 40_000 }
/** The failure detector suspects all silent members of a small cluster within this time. */
const SUSPICION_MS = 3700
const MAX_FAULT_MS = 29_999

const machineOf = (address: string): string => address.slice(0, -2)

/** The result of one random sequence. */
export interface Outcome {
  readonly fault: (typeof FAULTS)[number]
  readonly clustersStarted: number
  readonly violation: string | undefined
}

/** One run of a program on a machine. */
class Process {
  /** The addresses of the other members that it lists as alive. */
  readonly members = new Set<string>()
  readonly address: string
  readonly startedAt: number
  startup!: Startup
  readyAt = Infinity
  isRunning = true

  constructor(address: string, startedAt: number) {
    this.address = address
    this.startedAt = startedAt
  }
}

/** Runs a cold start, and then a restart of some nodes, with one fault in either. @param graceMs - For a planted bug. */
export function runModel(seed: number, graceMs: number = graceOf(SWIM)): Outcome {
  return new Model(seed, graceMs).run()
}

class Model {
  readonly #random: () => number
  readonly #graceMs: number
  #addresses: string[]
  readonly #layout: (typeof LAYOUTS)[number]
  readonly #seedCount: number
  readonly #processes = new Map<string, Process>()
  readonly #fault: { kind: Outcome['fault']; victim: string; from: number; to: number }
  /** The latest comes first. */
  readonly #events: { readonly at: number; action: (() => void) | undefined }[] = []
  #now = 0
  #clustersStarted = 0
  #violation: string | undefined

  constructor(seed: number, graceMs: number) {
    const rng = new Rng(seed)
    this.#random = () => rng.next()
    this.#graceMs = graceMs
    this.#layout = this.#pick(LAYOUTS)
    this.#addresses =
      this.#layout === 'two machines'
        ? [0, 1].flatMap((machine) => Array.from({ length: 1 + this.#int(3) }, (_, i) => `10.0.0.${machine}:${i + 1}`))
        : Array.from({ length: 2 + this.#int(4) }, (_, i) => `10.0.0.${i}:1`)
    this.#seedCount = 2 + this.#int(this.#addresses.length - 1)
    this.#fault = {
      kind: this.#pick(FAULTS),
      victim: machineOf(this.#pick(this.#addresses)),
      from: Infinity,
      to: Infinity,
    }
  }

  run(): Outcome {
    const { kind } = this.#fault
    const isFaultInColdStart = this.#int(3) === 0
    if (isFaultInColdStart) this.#placeFault(8000)
    for (const address of this.#addresses) this.#at(this.#int(this.#pick([10, 8000])), () => this.#start(address, []))
    this.#settle()
    const stopped = this.#addresses.filter(() => this.#int(2) === 0)
    const [isCrash, hasSnapshot] = [this.#int(2) === 0, this.#int(2) === 0]
    const downMs = this.#pick([1, 500, 3000])
    if (!isFaultInColdStart) this.#placeFault(downMs + 2000)
    for (const address of stopped) {
      const former = hasSnapshot ? this.#addresses.filter((other) => other !== address) : []
      this.#stop(address, isCrash)
      this.#at(downMs + this.#int(this.#pick([10, 3000])), () => this.#start(address, former))
    }
    this.#settle()
    if (this.#layout === 'two machines' && this.#violation === undefined) this.#restartAlone(hasSnapshot)
    const context = `${this.#layout}, ${this.#addresses.length} nodes, ${JSON.stringify(this.#fault)}`
    const violation = this.#violation && `${this.#violation} (${context})`
    return { fault: kind, clustersStarted: this.#clustersStarted, violation }
  }

  /** One machine dies, and all workers of the other restart. */
  #restartAlone(hasSnapshot: boolean): void {
    const all = this.#addresses
    for (const address of all) this.#stop(address, true)
    Object.assign(this.#fault, { kind: 'outage', from: this.#now, to: Infinity })
    this.#addresses = all.filter((address) => machineOf(address) !== this.#fault.victim)
    for (const address of this.#addresses)
      this.#start(address, hasSnapshot ? all.filter((other) => other !== address) : [])
    this.#settle(READY_WITHIN_MS.alone)
  }

  #placeFault(withinMs: number): void {
    const maxMs = this.#layout === 'two machines' ? MAX_FAULT_MS : SWIM.pauseToleranceMs
    this.#fault.from = this.#now + this.#int(withinMs)
    this.#fault.to = this.#fault.from + this.#pick([maxMs, this.#int(maxMs)])
    this.#at(this.#fault.from + SUSPICION_MS + 1 - this.#now, () => {
      for (const process of this.#processes.values())
        if ([...process.members].some((other) => this.#suspects(process, other)))
          this.#on(process, 0, () => process.startup.onMemberLost())
    })
  }

  #suspects(process: Process, address: string): boolean {
    return this.#now >= this.#fault.from + SUSPICION_MS && this.#outageMs(process.address, address) > 0
  }

  /** Runs until all nodes are ready in one cluster. */
  #settle(withinMs = READY_WITHIN_MS.together): void {
    const deadline = this.#now + withinMs
    const isDone = (address: string): boolean => {
      const process = this.#processes.get(address)
      return process?.startup.state === 'ready' && process.members.size === this.#addresses.length - 1
    }
    while (!this.#addresses.every(isDone) && this.#violation === undefined) {
      const event = this.#events.pop()
      if (event === undefined || event.at > deadline) this.#violation = 'a node has not become ready in one cluster'
      this.#now = event?.at ?? this.#now
      event?.action?.()
    }
  }

  #start(address: string, former: readonly string[]): void {
    const process = new Process(address, this.#now)
    const seeds = this.#seedsOf(address)
    const options = {
      self: address,
      seeds: seeds.map((text) => ({ text, isAnnounced: false, listsSelf: false })),
      former: new Map(former.map((other) => [other, other])),
      hasQuorum: false,
      graceMs: this.#graceMs,
      swim: SWIM,
    }
    process.startup = new Startup(this.#envOf(process, seeds), options)
    this.#processes.set(address, process)
    process.startup.start()
  }

  #seedsOf(address: string): string[] {
    const all = this.#addresses
    const seeds = {
      'one seed': all.slice(0, 1),
      'several seeds': all.slice(0, this.#seedCount),
      'none on the first': address === all[0] ? [] : all.slice(0, 1),
      'all others': all.filter((other) => other !== address),
      'the next one': [all[(all.indexOf(address) + 1) % all.length] as string],
      'two machines': ['10.0.0.0:1', '10.0.0.1:1'],
    }[this.#layout]
    return this.#fault.kind === 'stranger' && seeds.length > 0 ? [...seeds, STRANGER] : seeds
  }

  #stop(address: string, isCrash: boolean): void {
    const process = this.#processes.get(address) as Process
    process.isRunning = false
    this.#processes.delete(address)
    for (const other of this.#processes.values())
      this.#on(other, 1, () => {
        if (isCrash) return other.startup.seeds.onConnectionLost(address)
        other.members.delete(address)
        other.startup.onMemberLost(address)
        other.startup.seeds.onMemberLeft(address, address)
      })
  }

  #envOf(process: Process, seeds: readonly string[]): StartupEnv {
    const fault = this.#fault
    const isVictim = (kind: Outcome['fault']): boolean =>
      fault.kind === kind && fault.victim === machineOf(process.address)
    const pausedMs = (): number => (isVictim('pause') ? Math.max(0, Math.min(this.#now, fault.to) - fault.from) : 0)
    const now = (): number => this.#now - pausedMs()
    return {
      now,
      random: this.#random,
      schedule: (delayMs, action) => {
        const dueAt = now() + delayMs
        const fire = (): unknown =>
          dueAt - now() > 1e-6 ? (cancel = this.#on(process, dueAt - now(), fire)) : action()
        let cancel = this.#on(process, delayMs, fire)
        return () => cancel()
      },
      liveCount: () => process.members.size + 1,
      machines: () => new Set([process.address, ...process.members].map(machineOf)).size,
      isAlive: (address) => process.members.has(address) && !this.#suspects(process, address),
      lookUp: (seed, purpose) =>
        this.#on(process, isVictim('slow lookups') ? this.#faultLeftMs : 0, () => {
          const addresses = seeds.slice(seed, seed + 1)
          process.startup.seeds.onAddresses(addresses, purpose)
          process.startup.seeds.onLookup(seed, { addresses, failures: [] })
        }),
      join: (address) => {
        const startedAt = now()
        this.#exchange(process, address, (isAnswered) => {
          if (isAnswered) process.startup.onJoined()
          const failure = { status: address === STRANGER ? 'foreign' : 'absent', reason: 'no member' } as const
          process.startup.seeds.onOutcome({ address, ...(isAnswered ? { status: 'member' } : failure) }, startedAt)
        })
      },
      rejoin: (address) => this.#exchange(process, address),
      sync: (address = this.#pick([...process.members])) =>
        process.members.has(address) && this.#exchange(process, address),
      probe: (address) => {
        const startedAt = now()
        if (this.#outageMs(process.address, address) > 0 || !this.#processes.has(address)) return
        this.#exchange(
          process,
          address,
          (isAnswered) => isAnswered && process.startup.seeds.onAnswer(address, startedAt),
        )
      },
      invite() {},
      onSeedsTried() {},
      onReady: (hasFounded) => {
        if (hasFounded) this.#onFounded(process)
        process.readyAt = this.#now
      },
      onMissing() {},
      onStalled() {},
    }
  }

  /** Nodes that have waited together may each start their one cluster. */
  #onFounded(founder: Process): void {
    const reached = new Set([founder.address])
    for (const address of reached)
      for (const other of this.#processes.values())
        if (other.members.has(address) || this.#processes.get(address)?.members.has(other.address))
          reached.add(other.address)
    const ready = [...this.#processes.values()].filter(({ readyAt }) => readyAt < Infinity)
    const rival = ready.find(({ address, readyAt }) => !reached.has(address) || readyAt <= founder.startedAt)
    if (rival !== undefined) this.#violation ??= `${founder.address} has started a cluster beside ${rival.address}`
    this.#clustersStarted += Number(ready.length === 0)
  }

  /** A push-pull. TCP delivers it once an outage has ended. */
  #exchange(from: Process, to: string, onEnd?: (isAnswered: boolean) => unknown): void {
    const delayMs = (): number => this.#outageMs(from.address, to) + 1 + this.#int(20)
    const listOf = (process: Process) => [[process.address, ...process.members], process.startup.distance] as const
    const request = listOf(from)
    this.#at(delayMs(), () => {
      const target = this.#processes.get(to)
      if (target === undefined) return void this.#on(from, delayMs(), () => onEnd?.(false))
      this.#on(target, 0, () => {
        const response = listOf(target)
        if (from.isRunning) this.#merge(target, from.address, ...request)
        this.#on(from, delayMs(), () => {
          if (target.isRunning) this.#merge(from, to, ...response)
          onEnd?.(target.isRunning)
        })
      })
    })
  }

  #merge(process: Process, from: string, members: readonly string[], distance: number): void {
    this.#learn(process, members)
    process.startup.onMemberList(from, distance)
  }

  /** Gossip spreads each new member, but says nothing of who is ready. */
  #learn(process: Process, members: readonly string[]): void {
    const isNew = (address: string): boolean =>
      address !== process.address && !process.members.has(address) && this.#processes.has(address)
    const added = members.filter(isNew)
    for (const address of added) process.members.add(address)
    for (const address of added) process.startup.onMember(address, address)
    for (const address of added.length > 0 ? process.members : []) {
      const other = this.#processes.get(address)
      const delayMs = this.#outageMs(process.address, address) + this.#int(400)
      // A process that has stopped knows only of processes from before, and so announces no successor at their addresses.
      const gossip = (to: Process): unknown =>
        process.isRunning && this.#learn(to, [process.address, ...process.members])
      if (other !== undefined) this.#on(other, delayMs, () => gossip(other))
    }
  }

  get #faultLeftMs(): number {
    return this.#now >= this.#fault.from ? Math.max(0, this.#fault.to - this.#now) : 0
  }

  #outageMs(a: string, b: string): number {
    const { kind, victim } = this.#fault
    // A machine that is frozen with all of its workers refuses no connection.
    const isSilent = kind === 'outage' || (kind === 'pause' && this.#layout === 'two machines')
    return isSilent && (victim === machineOf(a)) !== (victim === machineOf(b)) ? this.#faultLeftMs : 0
  }

  /** Runs an action in a process, once that is no longer paused. Returns a function that cancels it. */
  #on(process: Process, delayMs: number, action: () => unknown): () => void {
    const run = (): void => {
      const pausedMs =
        this.#fault.kind === 'pause' && this.#fault.victim === machineOf(process.address) ? this.#faultLeftMs : 0
      if (pausedMs > 0) event = this.#at(pausedMs, run)
      else if (process.isRunning) {
        action()
        process.startup.checkInvariants()
      }
    }
    let event = this.#at(delayMs, run)
    return () => (event.action = undefined)
  }

  #at(delayMs: number, action: () => void): { action: (() => void) | undefined } {
    const event = { at: this.#now + delayMs, action }
    this.#events.splice(this.#events.findLastIndex(({ at }) => at > event.at) + 1, 0, event)
    return event
  }

  #int(bound: number): number {
    return randomInt(this.#random, Math.max(1, bound))
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#int(items.length)] as T
  }
}
