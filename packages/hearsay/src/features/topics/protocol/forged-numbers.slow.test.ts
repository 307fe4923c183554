import { Rng } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'
import { RecordingEnv } from '../../../core/recording-env.ts'
import { TICK_MS } from './context.ts'
import type { TopicEvent } from './events.ts'
import type { TopicProtocolMessage } from './messages.ts'
import { RETENTION_DEFAULTS } from './options.ts'
import { Topics } from './topics.ts'

/** The largest integer that the codec accepts. */
const MAX_UINT = Number.MAX_SAFE_INTEGER - 0x10_0000
const VALUES = [0, 1, 2, 127, 128, 129, 255, 0x1_0000, 0x1_0000_0000, 0x10_0000_0000_0000, MAX_UINT - 1, MAX_UINT]
const PEERS = [11, 12, 13, 14] as PeerId[]
const FORGER = 14 as PeerId
const TOPICS = ['causal', 'reliable'] as const

type Path = readonly string[]

/** Returns the paths of the numbers in a message, with their values. */
function numbersOf(value: unknown, path: Path = []): (readonly [Path, number])[] {
  if (typeof value === 'number') return [[path, value]]
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value)
    .filter(([key]) => !['tag', 'payloads', 'peer', 'forward'].includes(key))
    .flatMap(([key, field]) => numbersOf(field, [...path, key]))
}

function replaced<T>(object: T, [key, ...rest]: Path, value: number): T {
  if (key === undefined) return value as T
  const field = replaced((object as Record<string, unknown>)[key], rest, value)
  return Object.assign(Array.isArray(object) ? [...object] : { ...(object as object) }, { [key]: field }) as T
}

/** A topic layer whose instance id and name are its peer id. */
class Member {
  readonly peer: PeerId
  readonly env: RecordingEnv
  readonly layer: Topics
  readonly live: Set<PeerId>
  /** The first byte of each batch that was released, by topic and publisher, and the gaps. */
  received: Record<string, unknown[]> = {}

  constructor(peer: PeerId, clock: () => number, pick: (peers: PeerId[]) => PeerId | undefined) {
    const live = new Set(PEERS.filter((other) => other !== peer))
    const peers = {
      get neighbors() {
        return [...live]
      },
      liveCount: PEERS.length,
      includes: (other: PeerId) => live.has(other),
      sample: (count: number) => [...live].slice(0, count),
      randomLive: () => pick([...live]),
      instanceOf: (other: PeerId) => (live.has(other) ? other : undefined),
      nameOf: String,
      peerOf: (name: string) => [...live].find((other) => String(other) === name),
    }
    const node = { name: String(peer), instance: peer, peers, clock, tracer: { onArrival() {}, onDuplicate() {} } }
    this.peer = peer
    this.live = live
    this.env = new RecordingEnv({ self: peer })
    this.layer = new Topics(this.env, node, RETENTION_DEFAULTS)
  }

  subscribe(): void {
    for (const topic of TOPICS) this.layer.subscriber.subscribe(topic, topic === 'causal')
  }

  publish(byte: number, count: number): void {
    for (const topic of TOPICS)
      for (let i = 0; i < count; i++) this.layer.publisher.publish(topic, Uint8Array.of(byte), topic, false)
    this.layer.publisher.flush()
  }

  see(peer: PeerId, state: 'alive' | 'dead' | 'left'): void {
    if (peer === this.peer || this.live.has(peer) === (state === 'alive')) return
    const type = this.live.delete(peer) ? 'member-gone' : (this.live.add(peer), 'member-joined')
    this.layer.onEvent({ type, member: { peer, node: String(peer), state } } as LayerEvent)
  }

  /** Like the transport and the codec, it drops messages from a non-member, and those with too large a number. */
  receive(from: PeerId, message: TopicProtocolMessage): void {
    if (this.live.has(from) && numbersOf(message).every(([, n]) => n <= MAX_UINT)) this.layer.onMessage(from, message)
    this.layer.checkInvariants()
  }

  consume(): void {
    for (const event of this.env.takeEvents() as TopicEvent[]) {
      if (event.type === 'gap') (this.received['gaps'] ??= []).push(event)
      if (event.type !== 'batch' || !event.isInOrder) continue
      const { stream, batch } = event
      this.layer.subscriber.onConsumed(stream, batch, batch.count)
      ;(this.received[`${stream.topic} ${stream.name}`] ??= []).push(batch.payloads[1])
    }
  }
}

describe('topics', () => {
  it.each(Array.from({ length: 25 }, (_, i) => i + 1))(
    'deliver everything again after forged numbers, losses and false failures (seed %i)',
    (seed) => {
      const rng = new Rng(seed)
      const pick = <T>(items: readonly T[]): T => items[rng.next() % items.length] as T
      const happens = (percent: number): boolean => rng.next() % 100 < percent
      let now = 0
      const all = PEERS.map((peer) => new Member(peer, () => now, pick))
      const [latecomer, ...early] = all as [Member, ...Member[]]
      let members = all
      const transmit = (from: PeerId, to: Member | undefined, message: TopicProtocolMessage): void => {
        const numbers = members === all && happens(10) ? numbersOf(message) : []
        // without strict mode, the forger can also speak for the sender
        if (numbers.length > 0) to?.receive(pick([FORGER, from]), replaced(message, pick(numbers)[0], pick(VALUES)))
        if (members !== all || !happens(15)) to?.receive(from, message)
      }
      const tick = (): void => {
        now += TICK_MS
        for (const { env, layer } of members) env.advance(layer, TICK_MS)
        for (let hops = 0; hops === 0 || members.some(({ env }) => env.sent.length > 0); hops++) {
          if (hops > 300) expect.unreachable('an endless exchange')
          for (const member of members) {
            member.consume()
            for (const { to, message } of member.env.takeSent())
              transmit(member.peer, members[PEERS.indexOf(to)], message as TopicProtocolMessage)
          }
        }
        for (const member of members) member.consume()
      }

      for (const member of early) member.subscribe()
      for (let round = 0; round < 60; round++) {
        if (round === 20) latecomer.subscribe()
        if (happens(60)) pick(all).publish(0, pick([1, 2, 3]))
        if (happens(30)) pick(all).see(pick(PEERS), pick(['alive', 'alive', 'dead', 'left']))
        tick()
      }
      members = all.filter(({ peer }) => peer !== FORGER)
      for (const member of members) for (const peer of PEERS) member.see(peer, peer === FORGER ? 'dead' : 'alive')
      for (let ms = 0; ms < 5 * RETENTION_DEFAULTS.retentionMs; ms += TICK_MS) tick()

      const bytes = Array.from({ length: 130 }, (_, i) => i + 1) // enough to reach the forged sequence numbers
      for (const member of members) member.received = {}
      for (const byte of bytes) {
        for (const member of members) member.publish(byte, 1)
        tick()
      }
      for (let i = 0; i < 20; i++) tick()
      for (const { live, received } of members) {
        const streams = [...live].flatMap((peer) => TOPICS.map((topic) => [`${topic} ${peer}`, bytes]))
        expect(received).toEqual(Object.fromEntries(streams))
      }
    },
  )
})
