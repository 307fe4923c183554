import { deriveSeed, randomInt, Rng } from 'hearsay-common'
import type { Message, PeerId } from 'hearsay/core'
import { RecordingEnv } from 'hearsay/unstable'
import type { KeyChangedEvent } from '../../protocols/scuttlebutt/events.ts'
import type { ScuttlebuttMessage } from '../../protocols/scuttlebutt/messages.ts'
import type { ScuttlebuttOptions } from '../../protocols/scuttlebutt/options.ts'
import { Scuttlebutt } from '../../protocols/scuttlebutt/scuttlebutt.ts'
import { scuttlebuttSize } from './size-of.ts'
import { WriteHistory } from './write-history.ts'

/** One step of a test schedule. An index that is out of range wraps around. */
export type Step =
  | { readonly kind: 'write'; readonly node: number; readonly key: number }
  | { readonly kind: 'exchange'; readonly node: number; readonly with: number }
  | { readonly kind: 'deliver' | 'double' | 'lose'; readonly messageIndex: number }
  | { readonly kind: 'restart'; readonly node: number }

/** Options for {@link Schedule}. */
export interface ScheduleOptions {
  readonly nodes: number
  readonly seed: number
  readonly ordering: ScuttlebuttOptions['ordering']
  /** If true, each new Scuttlebutt instance gets a higher start count than the previous one. If false, all get 0. */
  readonly countsStarts: boolean
}

interface InFlightMessage {
  readonly from: number
  readonly to: number
  readonly message: ScuttlebuttMessage
}

interface ScheduledNode {
  readonly env: RecordingEnv
  readonly layer: Scuttlebutt
}

/**
 * Runs a few nodes step by step, and checks the invariants after each step. Messages are lost, duplicated, delayed and
 * reordered.
 */
export class Schedule {
  readonly #options: ScheduleOptions
  readonly #nodes: ScheduledNode[] = []
  readonly #history: WriteHistory
  readonly #inFlight: InFlightMessage[] = []
  #target = 0
  #starts = 0
  #written = 0

  constructor(options: ScheduleOptions) {
    this.#options = options
    this.#history = new WriteHistory(options.nodes)
    for (let node = 0; node < options.nodes; node++) this.#start(node)
  }

  /** Executes a step. Returns a description of the violated invariant, or undefined. */
  step(step: Step): string | undefined {
    if (step.kind === 'write') return this.#write(step.node % this.#options.nodes, step.key)
    if (step.kind === 'exchange') return this.#exchange(step.node % this.#options.nodes, step.with)
    if (step.kind === 'restart') return this.#start(step.node % this.#options.nodes)
    if (this.#inFlight.length === 0) return undefined
    const at = step.messageIndex % this.#inFlight.length
    const messageIndex = this.#inFlight[at] as InFlightMessage
    if (step.kind !== 'double') this.#inFlight.splice(at, 1)
    return step.kind === 'lose' ? undefined : this.#deliver(messageIndex)
  }

  /**
   * Drops all messages in flight, then runs lossless exchanges between all pairs and checks convergence.
   *
   * @param gone - A node that has failed permanently, if any.
   * @returns A description of the violated invariant, or undefined.
   */
  settle(gone?: number): string | undefined {
    const { nodes } = this.#options
    this.#inFlight.length = 0
    for (let i = 0; i < ROUNDS * nodes * nodes; i++) {
      const violation = i % nodes === gone ? undefined : this.#exchange(i % nodes, Math.floor(i / nodes))
      if (violation !== undefined) return violation
      const deliveryViolation = this.#deliverAll(gone)
      if (deliveryViolation !== undefined) return deliveryViolation
    }
    return findDisagreement(this.#nodes.filter((_, node) => node !== gone).map(({ layer }) => layer))
  }

  #deliverAll(gone?: number): string | undefined {
    for (let messageIndex = this.#inFlight.shift(); messageIndex !== undefined; messageIndex = this.#inFlight.shift()) {
      const violation = messageIndex.to === gone ? undefined : this.#deliver(messageIndex)
      if (violation !== undefined) return violation
    }
    return undefined
  }

  #write(node: number, key: number): string | undefined {
    const target = this.#nodes[node] as ScheduledNode
    target.layer.set(`k${key % KEYS}`, Uint8Array.of(this.#written & 255, this.#written >> 8))
    this.#written++
    return this.#flushAndCheck(node)
  }

  #exchange(node: number, other: number): string | undefined {
    const { env, layer } = this.#nodes[node] as ScheduledNode
    this.#target = (node + 1 + (other % (this.#options.nodes - 1))) % this.#options.nodes
    env.advance(layer, PERIOD_MS)
    return this.#flushAndCheck(node)
  }

  #deliver({ from, to, message }: InFlightMessage): string | undefined {
    this.#nodes[to]?.layer.onMessage(from as PeerId, message)
    return this.#flushAndCheck(to)
  }

  #start(node: number): string | undefined {
    const { seed, ordering, countsStarts } = this.#options
    const own = deriveSeed(seed, ++this.#starts)
    const env = new RecordingEnv({ self: node, seed: own, packetBudget: 1400, sizeOf: scuttlebuttSize })
    const sampler = { neighbors: [], sample: () => [this.#target as PeerId] }
    const settings = { periodMs: PERIOD_MS, exchangeBytes: EXCHANGE_BYTES, rate: 2, burst: 2, ordering }
    const layer = new Scuttlebutt(env, sampler, settings, countsStarts ? this.#starts : 0)
    this.#nodes[node] = { env, layer }
    layer.start()
    this.#history.reset(node)
    return this.#flushAndCheck(node)
  }

  #flushAndCheck(node: number): string | undefined {
    const { env, layer } = this.#nodes[node] as ScheduledNode
    for (const { to, message } of env.takeSent()) this.#enqueue({ from: node, to, message: message as OwnMessage })
    const changes = env.takeEvents().filter(({ type }) => type === 'key-changed') as KeyChangedEvent[]
    const own = changes.filter(({ peer }) => peer === node)
    return this.#history.check(node, layer, own)
  }

  #enqueue(messageIndex: InFlightMessage): void {
    this.#inFlight.push(messageIndex)
    if (this.#inFlight.length > MAX_IN_FLIGHT) this.#inFlight.shift()
  }
}

/** Runs a random schedule. Returns a description of the violated invariant, or undefined. */
export function runSchedule(seed: number): string | undefined {
  const rng = new Rng(seed)
  const random = (): number => rng.next()
  const ordering = randomInt(random, 2) === 0 ? 'depth' : 'breadth'
  const nodes = 2 + randomInt(random, 3)
  const schedule = new Schedule({ nodes, seed, ordering, countsStarts: randomInt(random, 2) === 0 })
  const steps = 20 + randomInt(random, MAX_STEPS)
  for (let i = 0; i < steps; i++) {
    const violation = schedule.step(randomStep(random))
    if (violation !== undefined) return `schedule ${seed}, step ${i}: ${violation}`
  }
  const violation = schedule.settle(nodes > 2 && randomInt(random, 2) === 0 ? 0 : undefined)
  return violation && `schedule ${seed}, after faults stopped: ${violation}`
}

function randomStep(random: () => number): Step {
  const roll = randomInt(random, 100)
  if (roll < 20) return { kind: 'write', node: random(), key: random() }
  if (roll < 40) return { kind: 'exchange', node: random(), with: random() }
  if (roll < 42) return { kind: 'restart', node: random() }
  const kind = roll < 82 ? 'deliver' : roll < 90 ? 'double' : 'lose'
  return { kind, messageIndex: random() }
}

type OwnMessage = Message & ScuttlebuttMessage

const PERIOD_MS = 1000
/** The byte limit of an exchange. Only two or three updates fit, so almost every exchange is truncated. */
const EXCHANGE_BYTES = 65
const KEYS = 5
const MAX_STEPS = 120
/** The nodes must converge within this many rounds. In each round, every pair of nodes exchanges state. */
const ROUNDS = 8
/** The maximum number of messages in flight. Beyond that, the oldest are dropped. */
const MAX_IN_FLIGHT = 60

/** Describes a difference between the nodes' maps, or returns undefined if the maps are identical. */
export function findDisagreement(layers: readonly Scuttlebutt[]): string | undefined {
  // Digests are cheaper to compare, and they reveal almost every difference.
  return findDifference(layers.map(digestOf)) ?? findDifference(layers.map(mapsOf))
}

function findDifference(states: readonly ReadonlyMap<number, string>[]): string | undefined {
  const [first, ...others] = states
  if (first === undefined) return undefined
  for (const other of others) {
    const peers = new Set([...first.keys(), ...other.keys()])
    const peer = [...peers].find((one) => first.get(one) !== other.get(one))
    if (peer !== undefined)
      return `participant ${peer} is ${first.get(peer)} on one node and ${other.get(peer)} on another`
  }
  return undefined
}

function digestOf(layer: Scuttlebutt): Map<number, string> {
  return new Map(layer.digest().map(({ peer, instance, version }) => [peer, `instance ${instance} up to ${version}`]))
}

function mapsOf(layer: Scuttlebutt): Map<number, string> {
  const lines = layer.participants.map((peer): readonly [number, string] => {
    const entries = layer.entries(peer).map((update) => `${update.key}@${update.version}=${update.value.join('.')}`)
    return [peer, entries.join(' ')]
  })
  return new Map(lines)
}
