import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { RecordingEnv } from '../../../core/recording-env.ts'
import { joinPayloads } from './batch.ts'
import type { TopicNode } from './context.ts'
import { type Data, TOPIC_TAGS } from './messages.ts'
import { RETENTION_DEFAULTS } from './options.ts'
import { Topics } from './topics.ts'

const [A, B] = [1, 2] as [PeerId, PeerId]

/** A causal subscriber that knows two publishers, whose instance ids are their peer ids. */
function setUp() {
  const env = new RecordingEnv()
  const time = { now: 0, reads: 0 }
  const peers = {
    neighbors: [A, B],
    includes: () => true,
    sample: () => [],
    instanceOf: (peer: PeerId) => peer,
    nameOf: String,
    peerOf: Number,
  } as unknown as TopicNode['peers']
  const clock = (): number => (++time.reads < 100_000 ? time.now : expect.unreachable('an endless loop'))
  const node = { name: 'self', instance: 9, peers, clock, tracer: { onArrival() {}, onDuplicate() {} } }
  const layer = new Topics(env, node, RETENTION_DEFAULTS)
  layer.subscriber.subscribe('t', true)
  for (const publisher of [A, B])
    layer.onMessage(publisher, { tag: TOPIC_TAGS.hello, publisher, version: 1, known: 0, isResponse: false })
  const receive = (publisher: PeerId, fields: Partial<Data>): void => {
    const header = { tag: TOPIC_TAGS.data, publisher, topic: 't', isBestEffort: false, hops: 1, ageMs: 0, forward: [] }
    const batch = { first: 1, count: 1, after: [], payloads: joinPayloads([Uint8Array.of(1)]) }
    layer.onMessage(publisher, { ...header, ...batch, ...fields })
  }
  return { env, time, layer, receive }
}

describe('a subscriber', () => {
  it('gives up on a causal dependency that is absurdly far ahead', () => {
    const { time, layer, receive } = setUp()
    receive(A, {})
    receive(B, { after: [{ publisher: A, sequence: 2 ** 32 }] })
    layer.subscriber.tick()
    expect(layer.subscriber.dependenciesOf('t')).toEqual([{ publisher: A, sequence: 1 }])
    time.now = 2 * RETENTION_DEFAULTS.retentionMs
    layer.subscriber.tick()
    expect(layer.subscriber.dependenciesOf('t')).toContainEqual({ publisher: B, sequence: 1 })
  })

  it('reports a gap and goes back if the publisher rejects what another member sent in its name', () => {
    const { env, layer, receive } = setUp()
    for (const first of [1, 2, 3]) receive(A, { first })
    env.takeEvents()
    const status = {
      publisher: A,
      name: '1',
      topic: 't',
      head: 1,
      first: 1,
      clock: 0,
      isResponse: true,
      isStartLost: false,
    }
    layer.onMessage(A, { ...status, tag: TOPIC_TAGS.status }) // merely outdated
    layer.onMessage(B, { ...status, tag: TOPIC_TAGS.status, rejected: 3 })
    expect(env.takeEvents()).toEqual([])
    layer.onMessage(A, { ...status, tag: TOPIC_TAGS.status, rejected: 3 })
    receive(A, { first: 2 })
    expect(env.takeEvents()).toMatchObject([{ type: 'gap', reason: 'lost' }, { batch: { first: 2 } }])
  })
})
