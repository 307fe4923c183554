import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { RecordingEnv } from '../../../core/recording-env.ts'
import type { InvalidationNode } from './context.ts'
import { Invalidations } from './invalidations.ts'
import { INVALIDATION_TAGS, type Push, type Reply, type Report } from './messages.ts'

const PEER = 1 as PeerId
const ITEM = { cache: 'c', scope: 'key', target: 'k', isInRedis: false } as const

/** The instance 20 with one other member, the instance 10, which is its coordinator and has confirmed it. */
function setUp() {
  const env = new RecordingEnv()
  const peers = {
    includes: () => true,
    sample: () => [],
    instanceOf: () => 10,
    locationOf: () => ({ region: '', zone: '' }),
  } as unknown as InvalidationNode['peers']
  const node = { instance: 20, peers, clock: () => env.now(), isReady: () => true, failedTimeoutMs: 1000 }
  const layer = new Invalidations(env, node)
  const member = {
    node: 'b',
    peer: PEER,
    meta: new Uint8Array(),
    versions: [],
    incarnation: 0,
    state: 'alive',
  } as const
  const last = (tag: number) => env.sent.findLast(({ message }) => message.tag === tag)?.message
  const report = () => last(INVALIDATION_TAGS.report) as Report
  const reply = (id: number, watermark: Reply['watermark']) =>
    layer.onMessage(PEER, {
      tag: INVALIDATION_TAGS.reply,
      id,
      coordinator: 10,
      clock: env.now(),
      isEstablished: true,
      watermark,
    })
  layer.onEvent({ type: 'member-joined', member })
  layer.start()
  env.advance(layer, 1000)
  reply(report().id, { epoch: 7, ageMs: 0 })
  return { env, layer, report, reply, push: () => last(INVALIDATION_TAGS.push) as Push }
}

describe('Invalidations', () => {
  it('is settled only up to its oldest unacknowledged batch', () => {
    const { env, layer, report, push } = setUp()
    layer.publish(ITEM)
    env.advance(layer, 5000)
    expect(report().settled?.at).toBe(1000)
    layer.onMessage(PEER, { tag: INVALIDATION_TAGS.ack, id: push().id, reached: [] })
    env.advance(layer, 1000)
    expect(report().settled?.at).toBeGreaterThan(6000)
  })

  it('counts the age in a late reply from the time of the report', () => {
    const { env, layer, report, reply } = setUp()
    env.advance(layer, 2000)
    const { id, settled } = report()
    env.advance(layer, 2000)
    reply(id, { epoch: 7, ageMs: 100 })
    expect(Math.floor(layer.watermark.time)).toBe(Number(settled?.at) - 100)
  })

  it('declares a gap when too many batches are unacknowledged, which an earlier reply does not undo', () => {
    const { env, layer, report, reply } = setUp()
    for (let i = 0; i < 1025; i++) layer.publish({ ...ITEM, target: 'k'.repeat(20_000) })
    reply(report().id, { epoch: 7, ageMs: 0 })
    env.advance(layer, 1000)
    expect([...layer.multicast.pending]).toHaveLength(1024)
    expect(report().epoch).not.toBe(7)
  })

  it('takes back a member that stays after a final batch', () => {
    const { env, layer, push } = setUp()
    const batch = { publisher: 10, sequence: 1, items: [], finalEpoch: 7 }
    layer.onMessage(PEER, { tag: INVALIDATION_TAGS.push, id: 1, batch, forward: [] })
    env.advance(layer, 31_000)
    layer.publish(ITEM)
    env.advance(layer, 1)
    expect([push().batch.items, layer.watermark.epoch === 7]).toEqual([[ITEM], false])
  })
})
