import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../../hearsay/src/core/env.ts'
import type { DeliveredEvent } from '../../../../hearsay/src/core/ports.ts'
import { RecordingEnv, type RecordingOptions } from '../../../../hearsay/src/core/recording-env.ts'
import { EagerPush } from './eager-push.ts'
import { EAGER_PUSH_TAGS, type EagerGossip } from './protocol.ts'
import { type EagerPushOptions, eagerPushOptions } from './options.ts'

const PAYLOAD = Uint8Array.of(7)

/** Creates node 0 with the view 1, 2, 3, …; samples are a prefix of the view. */
function node(
  size: number,
  options: Partial<EagerPushOptions> = {},
  recording: RecordingOptions = {},
): [EagerPush, RecordingEnv] {
  const env = new RecordingEnv(recording)
  const neighbors = Array.from({ length: size }, (_, i) => (i + 1) as PeerId)
  return [new EagerPush(env, { neighbors, sample: (count) => neighbors.slice(0, count) }, options), env]
}

function gossip(id: number, hops = 1): EagerGossip {
  return { tag: EAGER_PUSH_TAGS.gossip, id, hops, payload: PAYLOAD }
}

function receivers(env: RecordingEnv): number[] {
  return env.takeSent().map(({ to }) => to)
}

describe('EagerPush', () => {
  it('sends its own message to the whole view and delivers it locally', () => {
    const [layer, env] = node(3)
    const id = layer.broadcast(PAYLOAD)
    expect(env.takeSent().map(({ to, message }) => [to, message])).toEqual([1, 2, 3].map((to) => [to, gossip(id)]))
    expect(env.takeEvents()).toEqual([{ type: 'delivered', id, from: 0, hops: 0, payload: PAYLOAD }])
    expect(layer.sent).toBe(3)
  })

  it('forwards a message once, with one more hop, and not back to the sender', () => {
    const [layer, env] = node(3)
    layer.onMessage(2 as PeerId, gossip(5, 4))
    expect(env.takeSent().map(({ to, message }) => [to, message])).toEqual([1, 3].map((to) => [to, gossip(5, 5)]))
    layer.onMessage(3 as PeerId, gossip(5, 2))
    expect(env.takeSent()).toEqual([])
    expect(env.takeEvents().map((event) => (event as DeliveredEvent).hops)).toEqual([4])
  })

  it('forwards to fanout peers whether or not the sender is in the sample', () => {
    const [layer, env] = node(5, { fanout: 2 })
    layer.onMessage(1 as PeerId, gossip(5))
    expect(receivers(env)).toEqual([2, 3])
    layer.onMessage(4 as PeerId, gossip(6))
    expect(receivers(env)).toEqual([1, 2])
  })

  it('uses streams when configured, or when a message does not fit in a packet', () => {
    const channels = (options: Partial<EagerPushOptions>, size: number): unknown[] => {
      const [layer, env] = node(1, options, { sizeOf: () => size })
      layer.broadcast(PAYLOAD)
      return env.takeSent().map(({ channel }) => channel)
    }
    expect(channels({}, 50)).toEqual(['datagram'])
    expect(channels({}, 5000)).toEqual(['stream'])
    expect(channels({ channel: 'stream' }, 50)).toEqual(['stream'])
  })

  it('forgets message ids after the TTL', () => {
    const [layer, env] = node(1, { seenTtlMs: 100 })
    layer.onMessage(1 as PeerId, gossip(5))
    env.advance(layer, 200)
    layer.onMessage(1 as PeerId, gossip(6))
    layer.onMessage(1 as PeerId, gossip(5))
    expect(env.takeEvents().map((event) => (event as DeliveredEvent).id)).toEqual([5, 6, 5])
  })

  it('validates its options and names the invalid one', () => {
    expect(() => eagerPushOptions({ fanout: 0 })).toThrow('eagerPush.fanout is 0')
    expect(() => eagerPushOptions({ channel: 'pigeon' as never })).toThrow('eagerPush.channel is "pigeon"')
    expect(eagerPushOptions()).toEqual({
      fanout: 1000,
      channel: 'datagram',
      seenTtlMs: 120_000,
      maxSeenIds: 100_000,
    })
  })
})
