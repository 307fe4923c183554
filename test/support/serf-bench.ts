import type { PeerId } from '../../packages/hearsay/src/core/env.ts'
import { type Message, PACKET, type Packet } from '../../packages/hearsay/src/core/message.ts'
import { RecordingEnv } from '../../packages/hearsay/src/core/recording-env.ts'
import { Stack } from '../../packages/hearsay/src/core/stack.ts'
import { SERF_TAGS, SWIM_TAGS } from '../../packages/hearsay/src/core/tags.ts'
import { encodeUtf8 } from '../../packages/hearsay/src/base/utf8.ts'
import type { Ack, Ping } from '../../packages/hearsay/src/protocols/membership/swim/messages.ts'
import { swimOptions } from '../../packages/hearsay/src/protocols/membership/swim/options.ts'
import { Swim } from '../../packages/hearsay/src/protocols/membership/swim/swim.ts'
import { SERF_VERSIONS } from '../../packages/hearsay/src/protocols/membership/swim/versions.ts'
import type { SerfUserEvent } from '../../packages/hearsay/src/protocols/membership/serf/events.ts'
import { SERF_DEFAULTS, type SerfOptions } from '../../packages/hearsay/src/protocols/membership/serf/options.ts'
import { Serf } from '../../packages/hearsay/src/protocols/membership/serf/serf.ts'

export const NOTHING: Uint8Array = new Uint8Array(0)

/** A node "self" with all that its tests look at. */
export interface Node {
  readonly env: RecordingEnv
  readonly stack: Stack
  readonly swim: Swim
  readonly serf: Serf
}

/** One that has started, and knows nobody. */
export function node(options: Partial<SerfOptions> = {}, seed = 1): Node {
  const env = new RecordingEnv({ seed })
  const stack = new Stack(env)
  const swim = stack.add(SWIM_TAGS, (e) => new Swim(e, swimOptions('lan', { pushPullIntervalMs: 0 }), { node: 'self' }))
  const serf = stack.add(SERF_TAGS, (e) => new Serf(e, swim, { ...SERF_DEFAULTS, ...options }))
  stack.start()
  return { env, stack, swim, serf }
}

/** A member says that it is there. */
export function alive({ stack }: Node, name: string, peer: number, incarnation = 1): void {
  const body = { incarnation, node: name, peer: peer as PeerId, meta: NOTHING, versions: SERF_VERSIONS }
  stack.onMessage(peer as PeerId, { tag: SWIM_TAGS.alive, ...body })
}

/** Somebody says that a member is dead; if it is the member itself, it leaves. */
export function dead({ stack }: Node, name: string, from: string, incarnation = 1): void {
  stack.onMessage(1 as PeerId, { tag: SWIM_TAGS.dead, incarnation, node: name, from } as Message)
}

/** Word comes that a member is going to leave. */
export function leaveIntent({ stack }: Node, name: string, ltime: number, prune = false): void {
  stack.onMessage(1 as PeerId, { tag: SERF_TAGS.leaveIntent, ltime, node: name, prune } as Message)
}

/** Word comes that a member has joined. */
export function joinIntent({ stack }: Node, name: string, ltime: number): void {
  stack.onMessage(1 as PeerId, { tag: SERF_TAGS.joinIntent, ltime, node: name } as Message)
}

/** A user event comes. */
export function userEvent({ stack }: Node, ltime: number, name: string, payload = ''): void {
  const body = { ltime, name, payload: encodeUtf8(payload), coalesce: false }
  stack.onMessage(1 as PeerId, { tag: SERF_TAGS.userEvent, ...body })
}

/** Names of the events that the application got since it was last asked. */
export function delivered({ env }: Node): string[] {
  return env.takeEvents().flatMap((e) => (e.type === 'user-event' ? [(e as SerfUserEvent).name] : []))
}

/** Kinds of the messages that were sent since it was last asked. */
export function sentTags({ env }: Node): number[] {
  return env
    .takeSent()
    .flatMap(({ message }) => partsOf(message))
    .map((message) => message.tag)
}

/** The messages of a packet. */
export function partsOf(message: Message): readonly Message[] {
  return message.tag === PACKET ? (message as Packet).parts : [message]
}

/** Lets time pass in which every probe is answered. */
export function probeAll({ env, stack }: Node, ms: number): void {
  for (let passed = 0; passed < ms; passed += 50) {
    env.advance(stack, 50)
    for (const { to, message } of env.takeSent()) {
      for (const part of partsOf(message)) {
        const { tag, sequence } = part as Ping
        if (tag === SWIM_TAGS.ping) stack.onMessage(to, { tag: SWIM_TAGS.ack, sequence, payload: NOTHING } as Ack)
      }
    }
  }
}
