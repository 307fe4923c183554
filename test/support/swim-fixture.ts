import type { PeerId } from '../../packages/hearsay/src/core/env.ts'
import type { UndeliverableEvent } from '../../packages/hearsay/src/core/event.ts'
import { PACKET, type Message, type Packet } from '../../packages/hearsay/src/core/message.ts'
import { RecordingEnv, type SentMessage } from '../../packages/hearsay/src/core/recording-env.ts'
import { type Ping, SWIM_TAGS } from '../../packages/hearsay/src/membership/swim/messages.ts'
import { type SwimOptions, swimOptions } from '../../packages/hearsay/src/membership/swim/options.ts'
import { Swim } from '../../packages/hearsay/src/membership/swim/swim.ts'
import { SERF_VERSIONS } from '../../packages/hearsay/src/membership/swim/versions.ts'

export const NOTHING: Uint8Array = new Uint8Array(0)

/** Creates a node named "self" with members a, b, c, … at peers 1, 2, 3, … and an empty gossip queue. */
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

/** Returns the name of the member at a peer. */
export function name(peer: number): string {
  return String.fromCharCode(96 + peer)
}

/** Delivers an alive message for a member. */
export function alive(swim: Swim, peer: number, incarnation: number): void {
  const from = peer as PeerId
  const node = name(peer)
  const body = { incarnation, node, peer: from, meta: NOTHING, versions: SERF_VERSIONS }
  swim.onMessage(from, { tag: SWIM_TAGS.alive, ...body })
}

/** Flattens sent packets into individual messages. */
function parts(sent: readonly SentMessage[]): { to: PeerId; message: Message; channel: string }[] {
  return sent.flatMap(({ to, message, channel }) =>
    message.tag === PACKET
      ? (message as Packet).parts.map((part) => ({ to, message: part, channel }))
      : [{ to, message, channel }],
  )
}

/** Returns the sent messages with a given tag. */
export function sentWithTag<M extends Message>(
  sent: readonly SentMessage[],
  tag: M['tag'],
): { to: PeerId; message: M }[] {
  return parts(sent).flatMap(({ to, message }) => (message.tag === tag ? [{ to, message: message as M }] : []))
}

/** Returns the event that the runtime emits for a refused connection. */
export function refusalEvent(to: PeerId, message: Message = { tag: 0 }): UndeliverableEvent {
  return { type: 'undeliverable', to, message, reason: 'connection refused', refused: true }
}

/** Advances time until the next ping is sent, and returns it. */
export function nextPing(swim: Swim, env: RecordingEnv): { to: PeerId; message: Ping } {
  for (let ms = 0; ms < 20_000; ms += 10) {
    env.advance(swim, 10)
    const [ping] = sentWithTag<Ping>(env.takeSent(), SWIM_TAGS.ping)
    if (ping !== undefined) return ping
  }
  throw new Error('no ping in 20 s')
}
