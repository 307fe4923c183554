import type { ReplicatedStore, Topic, TopicGap } from 'hearsay'
import { plural } from 'hearsay-common'
import { HearsayError } from 'hearsay/core'
import { nodeName } from '../layers/membership.ts'
import { informedByRound, spreadCurve, upTo } from './curves.ts'
import type { Counter, Curve } from './frame.ts'
import { bytesOf, NodeModel, type PlaygroundNode } from './node-model.ts'
import type { PacketContent } from './packets.ts'
import { containsPayload, idOf, verdictOn } from './payload.ts'
import type { ModelView } from './scene.ts'
import type { Spread } from './spread.ts'

type Settings = {
  readonly handlerMs: number
  readonly userEvents: boolean
  readonly push: boolean
  readonly periodMs: number
  readonly partitionGuard: boolean
}

const NAME = 'playground'
const STEPS = 100

/** A playground model in which all nodes subscribe to one topic, or replicate one store. */
export class DataModel extends NodeModel {
  readonly #topics: Topic[] = []
  readonly #stores: Promise<ReplicatedStore>[] = []
  /** How many messages or writes each node has received since it last started. */
  readonly #received: number[] = []
  /** For each node, the sender and arrival time of the packet that first delivered the latest message. */
  readonly #carriers = new Map<number, { readonly from: number; readonly dueAt: number }>()
  #theory: { readonly spread: Spread; readonly byRound: readonly number[] } | undefined
  /** The ids of the valid messages or writes sent so far. */
  readonly #sent = new Set<number>()
  #rejected = 0
  /** The nodes that have missed a message because it has expired. */
  readonly #withGaps = new Set<number>()
  /** The gaps in the log. Each is logged for its first node only, because a whole side of a partition can have it. */
  readonly #loggedGaps = new Set<string>()
  /** How many user events have arrived at nodes other than their sender. */
  #eventsDelivered = 0

  send(node: number, payload: Uint8Array): void {
    const { scene } = this
    if (scene.spread?.id === idOf(payload)) this.#carriers.clear()
    if (verdictOn(payload) === 'accept') this.#sent.add(idOf(payload))
    if ((scene.run.settings as Settings).userEvents) {
      const sendEvent = async (): Promise<unknown> => this.nodes[node]?.sendEvent(nodeName(node), payload)
      return this.background(node, sendEvent())
    }
    const write = async (): Promise<unknown> => (await this.#stores[node])?.set(`key-${idOf(payload)}`, payload)
    const sent = (this.#topics[node]?.publish(payload) ?? write()).catch((error: unknown) => {
      if (scene.spread?.id === idOf(payload)) scene.spread = undefined
      this.#sent.delete(idOf(payload))
      if (!(error instanceof HearsayError) || error.code !== 'ERR_NO_QUORUM') throw error
      this.#rejected++
      scene.log.add('bad', `${nodeName(node)} rejects the write, because it has no quorum.`)
    })
    this.background(node, sent)
  }

  onSend(from: number, to: number, content: PacketContent, dueAt: number): void {
    const { spread } = this.scene
    if (spread === undefined || spread.arrivals.has(to) || (!spread.holders.has(from) && !this.#carriers.has(from)))
      return
    const isFirst = dueAt < (this.#carriers.get(to)?.dueAt ?? Number.POSITIVE_INFINITY)
    if (isFirst && containsPayload(bytesOf(content), spread.id)) this.#carriers.set(to, { from, dueAt })
  }

  override view(observer: number | undefined): ModelView {
    const { counters, details, curves, ...rest } = super.view(observer)
    const { noun, spread } = this.scene
    const rejected: Counter =
      noun === 'write'
        ? { label: 'Rejected writes', value: this.#rejected, unit: 'writes' }
        : { label: 'Invalid copies rejected', value: this.#rejected, unit: 'copies' }
    const received = { label: 'Received', value: this.#received[observer ?? -1] ?? 0, unit: `${noun}s` }
    const complete = this.scene.running.filter((node) => (this.#received[node] ?? 0) >= this.#sent.size).length
    return {
      ...rest,
      counters: [
        { label: `Have every ${noun}`, value: complete, unit: 'nodes' },
        ...this.#eventCounters(),
        ...(this.#withGaps.size > 0
          ? [{ label: 'Missed expired messages', value: this.#withGaps.size, unit: 'nodes' }]
          : []),
        rejected,
        ...counters,
      ],
      details: observer === undefined ? [] : [received, ...details],
      curves: [this.#curve(spread), ...curves],
    }
  }

  protected override attach(node: PlaygroundNode, index: number): void {
    const { protocol, settings } = this.scene.run
    const { handlerMs, userEvents, push, periodMs, partitionGuard } = settings as Settings
    this.#received[index] = 0
    if (protocol === 'store') {
      this.#stores[index] = node.store(NAME, {
        periodMs,
        policy: partitionGuard ? 'read-only-minority' : 'serve',
        ...(!push && { fanout: 0 }),
      })
      return this.background(index, this.#watch(this.#stores[index], index))
    }
    if (userEvents) {
      // An event's name is its sender's name. The simulated handler delay applies only to events from other nodes.
      node.on('event', ({ name, payload }) => {
        if (name !== nodeName(index)) this.#eventsDelivered++
        if (handlerMs > 0 && name !== nodeName(index)) this.net.block(node, handlerMs)
        this.#deliver(index, payload)
      })
      return
    }
    const validate = ({ payload }: { readonly payload: Uint8Array }): 'accept' | 'reject' => {
      const verdict = verdictOn(payload)
      if (verdict === 'reject') this.#rejected++
      return verdict
    }
    this.#topics[index] = node.topic(NAME, { validate })
    this.#topics[index].on('message', ({ payload, hops }) => {
      if (handlerMs > 0 && hops !== 0) this.net.block(node, handlerMs)
      this.#deliver(index, payload)
    })
    this.#topics[index].on('gap', (gap) => gap.reason === 'lost' && this.#onExpired(index, gap))
  }

  #onExpired(node: number, { from = 'another node', sequence, missed }: TopicGap): void {
    this.#withGaps.add(node)
    const key = `${from} ${sequence} ${missed}`
    if (this.#loggedGaps.has(key)) return
    this.#loggedGaps.add(key)
    const messages = missed === undefined ? 'messages' : plural(missed, 'message')
    const cause = `${missed === 1 ? 'It has' : 'They have'} expired, because nodes retain messages for only a minute.`
    this.scene.log.add('bad', `${nodeName(node)} will never get ${messages} from ${from}. ${cause}`)
  }

  /** User events are best effort, so their delivered share says more than the number of nodes that have them all. */
  #eventCounters(): Counter[] {
    const { nodes, settings } = this.scene.run
    if (!(settings as Settings).userEvents) return []
    const share = this.#eventsDelivered / Math.max(1, this.#sent.size * (nodes - 1))
    return [{ label: 'Events delivered', value: 100 * Math.min(1, share), unit: '%' }]
  }

  async #watch(store: Promise<ReplicatedStore>, index: number): Promise<void> {
    for await (const { entry } of (await store).watch()) if (entry !== undefined) this.#deliver(index, entry.value)
  }

  #deliver(node: number, payload: Uint8Array): void {
    this.#received[node] = (this.#received[node] ?? 0) + 1
    this.scene.deliver(node, payload, this.#carriers.get(node)?.from ?? -1)
  }

  #curve(latest: Spread | undefined): Curve {
    const { scene } = this
    const { push, periodMs } = scene.run.settings as Settings
    const isAntiEntropy = scene.run.protocol === 'store' && !push
    return spreadCurve(latest, scene.noun, (spread) => {
      const { audience, origin, sentAt } = spread
      if (this.#theory?.spread !== spread)
        this.#theory = { spread, byRound: isAntiEntropy ? informedByRound({ nodes: audience, mode: 'push-pull' }) : [] }
      const { byRound } = this.#theory
      const delays = upTo(scene.run.nodes - 1).map((node) => (node === origin ? 0 : scene.meanLatency(origin, node)))
      const theoryMs = isAntiEntropy ? byRound.length * periodMs : 3 * Math.max(...delays)
      const step = Math.ceil(Math.max(theoryMs, spread.lastAfterMs) / STEPS)
      const expected = (ms: number): number =>
        isAntiEntropy
          ? (byRound[Math.floor(ms / periodMs)] ?? audience)
          : Math.min(audience, delays.filter((delay) => delay <= ms).length)
      return {
        label: 'Time since it was sent',
        unit: 'ms',
        step,
        note: isAntiEntropy
          ? 'The theory is push-pull gossip with one round per anti-entropy period.'
          : 'The theory is one direct packet to each node, at the mean latency. Opening connections, relays and repairs add to that.',
        theory: upTo(STEPS).map((i) => expected(i * step)),
        current: Math.ceil((scene.now - sentAt) / step),
        positionOf: ({ afterMs }) => Math.ceil(afterMs / step),
      }
    })
  }
}
