import { waitUntil } from '../../support/wait-until.ts'
import { HearsayHost } from './hearsay-host.ts'
import { type GossipHost, startGossipHost } from './libp2p-host.ts'

/** The result of a GossipSub interop run. */
export interface GossipSubInterop {
  /** Per node: the messages expected from the others, those delivered, and those delivered more than once. */
  readonly nodes: readonly {
    readonly name: string
    readonly expected: number
    readonly received: number
    readonly duplicates: number
  }[]
  /** Messages per second, each delivered at two nodes. */
  readonly perSecond: number
  readonly errors: readonly string[]
  /** Copies received by hearsay per delivered message. */
  readonly copies: number
}

const TOPIC = 'hearsay-interop'
/** The number of messages in flight. */
const WINDOW = 50
const NAMES = ['hearsay', 'libp2p 1', 'libp2p 2'] as const

/**
 * Runs one hearsay and two libp2p nodes, fully connected. hearsay sends `each` messages, as do the other two together.
 */
export async function runGossipSubInterop(
  each: number,
  signal: AbortSignal,
  onProgress: (text: string) => void,
): Promise<GossipSubInterop> {
  const trio = await InteropCluster.start()
  try {
    await trio.form(signal)
    const began = performance.now()
    for (let sent = 0; sent < each; sent += WINDOW) {
      const batch = Math.min(WINDOW, each - sent)
      await trio.send(sent, batch)
      await trio.settled(sent + batch, signal)
      if (sent % 1000 === 0) onProgress(`${sent} of ${each} messages each way`)
    }
    const seconds = (performance.now() - began) / 1000
    return { ...trio.result(each), perSecond: (2 * each) / seconds }
  } finally {
    await trio.stop()
  }
}

class InteropCluster {
  readonly #hearsay: HearsayHost
  readonly #others: readonly GossipHost[]
  /** Delivery counts, by node and message text. */
  readonly #received: readonly Map<string, number>[]

  private constructor(hearsay: HearsayHost, others: readonly GossipHost[], received: readonly Map<string, number>[]) {
    this.#hearsay = hearsay
    this.#others = others
    this.#received = received
    for (const [i, { services }] of others.entries()) {
      services.pubsub.addEventListener('message', ({ detail }) => {
        if (detail.topic === TOPIC) count(received[i + 1], detail.data)
      })
      services.pubsub.subscribe(TOPIC)
    }
    hearsay.layer.subscribe(TOPIC)
  }

  static async start(): Promise<InteropCluster> {
    const received = NAMES.map(() => new Map<string, number>())
    const hearsay = await HearsayHost.start(seedOf(1), ({ data }) => count(received[0], data))
    const others = [await startGossipHost(seedOf(2)), await startGossipHost(seedOf(3))]
    return new InteropCluster(hearsay, others, received)
  }

  /** Connects all nodes and waits until their meshes have formed. */
  async form(signal: AbortSignal): Promise<void> {
    const [first, second] = this.#others as [GossipHost, GossipHost]
    await first.dial(this.#hearsay.host.getMultiaddrs())
    await this.#hearsay.host.dial(second.getMultiaddrs())
    await first.dial(second.getMultiaddrs())
    const isFormed = (): boolean =>
      this.#hearsay.layer.meshOf(TOPIC).length === 2 &&
      this.#others.every(({ services }) => meshOf(services.pubsub).length === 2)
    await waitUntil('every node is in the mesh of both others', isFormed, { timeoutMs: FORM_MS })
    signal.throwIfAborted()
  }

  async send(first: number, messages: number): Promise<void> {
    for (let i = first; i < first + messages; i++) {
      this.#hearsay.layer.publish(TOPIC, Buffer.from(`0 ${i}`))
      await this.#others[i % 2]?.services.pubsub.publish(TOPIC, Buffer.from(`1 ${i}`))
    }
  }

  /** Waits until every node has received the others' messages. */
  async settled(each: number, signal: AbortSignal): Promise<void> {
    const expected = expectedCounts(each)
    const isSettled = (): boolean => this.#received.every((received, i) => received.size >= (expected[i] as number))
    const seen = (): object => ({ received: this.#received.map(({ size }) => size), ...this.#hearsay.state })
    await waitUntil(`the nodes have received ${expected.join(', ')} messages`, isSettled, {
      timeoutMs: SETTLE_MS,
      everyMs: 2,
      seen,
    })
    signal.throwIfAborted()
  }

  result(each: number): Omit<GossipSubInterop, 'perSecond'> {
    const expected = expectedCounts(each)
    const nodes = NAMES.map((name, i) => {
      const received = this.#received[i] as Map<string, number>
      const duplicates = [...received.values()].filter((times) => times > 1).length
      return { name, expected: expected[i] as number, received: received.size, duplicates }
    })
    const { messagesReceived, delivered } = this.#hearsay.layer.counters
    return { nodes, errors: this.#hearsay.errors, copies: messagesReceived / delivered }
  }

  async stop(): Promise<void> {
    await this.#hearsay.stop()
    for (const host of this.#others) await host.stop()
  }
}

/** Calls a method that libp2p's class has but its interface omits. */
function meshOf(pubsub: GossipHost['services']['pubsub']): readonly string[] {
  return (pubsub as unknown as { getMeshPeers(topic: string): string[] }).getMeshPeers(TOPIC)
}

/** Returns the number of messages that each node should receive from the other two. */
function expectedCounts(each: number): readonly number[] {
  return [each, each + Math.floor(each / 2), each + Math.ceil(each / 2)]
}

function count(received: Map<string, number> | undefined, data: Uint8Array): void {
  const text = Buffer.from(data).toString()
  received?.set(text, (received.get(text) ?? 0) + 1)
}

function seedOf(number: number): Uint8Array {
  return new Uint8Array(32).fill(number)
}

/** Generous, so that a busy machine does not cause a failure. */
const FORM_MS = 60_000
const SETTLE_MS = 60_000
