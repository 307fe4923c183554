import type { Channel, Env } from '../../packages/hearsay/src/core/env.ts'
import type { RuntimeEvent } from '../../packages/hearsay/src/core/event.ts'
import { BYTES, FLAG, record, UINT } from '../../packages/hearsay/src/core/fields.ts'
import { defineProtocol } from '../../packages/hearsay/src/core/protocol.ts'
import type { Plugin } from '../../packages/hearsay/src/node/plugin.ts'

/** A numbered message for a chosen queue. */
export interface RawMessage {
  readonly tag: 0
  readonly id: number
  readonly key: number
  readonly isBulk: boolean
  readonly body: Uint8Array
}

/** What {@link rawMessages} adds to a node. */
export interface RawApi {
  readonly raw: {
    readonly received: RawMessage[]
    /** The transport's events, such as `undeliverable`. */
    readonly events: RuntimeEvent[]
    onMessage: (message: RawMessage) => void
    send(member: string, fields: Partial<RawMessage>, channel?: Channel): void
    drained(key?: number, signal?: AbortSignal): Promise<void>
  }
}

/** A plugin that sends messages with no retries of its own, so that a test sees exactly what the transport does. */
export function rawMessages(maxMessageBytes: number = 16 * 2 ** 20): Plugin<RawApi> {
  const protocol = defineProtocol<RawMessage>({
    name: 'raw',
    id: 1000,
    version: 1,
    tags: { message: 0 },
    codecs: { 0: record({ id: UINT, key: UINT, isBulk: FLAG, body: BYTES }) },
    maxMessageBytes,
    trafficClass: ({ isBulk }) => (isBulk ? 'bulk' : 'messages'),
    queueKey: ({ key }) => key,
  })
  return {
    name: 'raw',
    setup(context) {
      const mounted = context.mount(protocol, (env: Env<RawMessage, never>) => ({
        env,
        start() {},
        onTimer() {},
        onMessage(_from, message: RawMessage) {
          raw.received.push(message)
          raw.onMessage(message)
        },
        onEvent(event) {
          if (event.type === 'undeliverable' || event.type === 'connection-lost') raw.events.push(event as RuntimeEvent)
        },
      }))
      const raw: RawApi['raw'] = {
        received: [],
        events: [],
        onMessage() {},
        send(member, fields, channel = 'connection') {
          const peer = context.membership.peerOf(member)
          if (peer === undefined) throw new Error(`${member} is not a member`)
          const message: RawMessage = { tag: 0, id: 0, key: 0, isBulk: false, body: new Uint8Array(0), ...fields }
          context.run(() => mounted.layer.env.send(peer, message, channel))
        },
        drained: (key, signal) => mounted.drained({ signal, ...(key !== undefined && { key }) }),
      }
      return { raw }
    },
  }
}
