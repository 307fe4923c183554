import type { PeerId } from '../../packages/hearsay/src/core/env.ts'
import type { UndeliverableEvent } from '../../packages/hearsay/src/core/event.ts'
import { PACKET, type Message, type Packet } from '../../packages/hearsay/src/core/message.ts'
import { RecordingEnv, type Sent } from '../../packages/hearsay/src/core/recording-env.ts'
import { SWIM_TAGS } from '../../packages/hearsay/src/core/tags.ts'
import type { Ping } from '../../packages/hearsay/src/protocols/membership/swim/messages.ts'
import { type SwimOptions, swimOptions } from '../../packages/hearsay/src/protocols/membership/swim/options.ts'
import { Swim } from '../../packages/hearsay/src/protocols/membership/swim/swim.ts'
import { SERF_VERSIONS } from '../../packages/hearsay/src/protocols/membership/swim/versions.ts'

export const NOTHING: Uint8Array = new Uint8Array(0)

/** A node "self" that knows of members a, b, c… at peers 1, 2, 3…, with its first news already told. */
export function cluster(members: number, overrides: Partial<SwimOptions> = {}): { swim: Swim; env: RecordingEnv } {
  const env = new RecordingEnv()
  const options = { pushPullIntervalMs: 0, ...overrides }
  const swim = new Swim(env, swimOptions('lan', options), { node: 'self' })
  swim.start()
  for (let i = 1; i <= members; i++) alive(swim, i, 1)
  swim.pruneBroadcasts(0)
  env.takeSent()
  env.takeEvents()
  return { swim, env }
}

/** What the member at a peer is called. */
export function name(peer: number): string {
  return String.fromCharCode(96 + peer)
}

/** A member says that it is there. */
export function alive(swim: Swim, peer: number, incarnation: number): void {
  const from = peer as PeerId
  const node = name(peer)
  const body = { incarnation, node, peer: from, meta: NOTHING, versions: SERF_VERSIONS }
  swim.onMessage(from, { tag: SWIM_TAGS.alive, ...body })
}

/** What was sent, message by message. */
export function parts(sent: readonly Sent[]): { to: PeerId; message: Message; channel: string }[] {
  return sent.flatMap(({ to, message, channel }) =>
    message.tag === PACKET
      ? (message as Packet).parts.map((part) => ({ to, message: part, channel }))
      : [{ to, message, channel }],
  )
}

/** Messages of one kind. */
export function ofTag<M extends Message>(sent: readonly Sent[], tag: M['tag']): { to: PeerId; message: M }[] {
  return parts(sent).flatMap(({ to, message }) => (message.tag === tag ? [{ to, message: message as M }] : []))
}

/** What the runtime tells when a host answers that nobody listens. */
export function refusalOf(to: PeerId, message: Message = { tag: 0 }): UndeliverableEvent {
  return { type: 'undeliverable', to, message, reason: 'connection refused', refused: true }
}

/** Lets time pass until the next ping leaves. */
export function nextPing(swim: Swim, env: RecordingEnv): { to: PeerId; message: Ping } {
  for (let ms = 0; ms < 20_000; ms += 10) {
    env.advance(swim, 10)
    const [ping] = ofTag<Ping>(env.takeSent(), SWIM_TAGS.ping)
    if (ping !== undefined) return ping
  }
  throw new Error('no ping in 20 s')
}
