import { describe, expect, it } from 'vitest'
import { AddressBook } from '../../../core/address-book.ts'
import type { PeerId } from '../../../core/env.ts'
import { RecordingEnv, type SentMessage } from '../../../core/recording-env.ts'
import type { HealedEvent } from './events.ts'
import { mayWrite } from './may-write.ts'
import { type DataState, type InstanceRecord, PARTITION_TAGS, type PartitionMessage } from './messages.ts'
import { type PartitionOptions, partitionOptions } from './options.ts'
import { type MonitorOwner, PartitionMonitor } from './partition-monitor.ts'

const B = 1 as PeerId
const SELF = 3
const DATA: DataState = { round: 0, isConnected: true, replicas: 0, unrepaired: 0, unverified: 0 }
const MINORITY: Partial<MonitorOwner> = {
  standing: () => ({ isFormed: true, hasMajority: false }),
  majorityAgeMs: () => Number.POSITIVE_INFINITY,
}

/** Starts a monitor on node 0, whose only peer is node 1. By default, it has a majority. */
function monitor(
  options: Partial<PartitionOptions> = {},
  owner: Partial<MonitorOwner> = {},
): [PartitionMonitor, RecordingEnv] {
  const env = new RecordingEnv()
  const sampler = { neighbors: [B], sample: () => [B] }
  const layer = new PartitionMonitor(env, sampler, partitionOptions({ expected: 1, ...options }), {
    instance: SELF,
    standing: () => ({ isFormed: true, hasMajority: true }),
    majorityAgeMs: () => 0,
    progress: () => ({ replicas: 0, unrepaired: 0, unverified: 0 }),
    ...owner,
  })
  layer.start()
  return [layer, env]
}

function record(changes: Partial<InstanceRecord> = {}): InstanceRecord {
  return { instanceId: 7, peer: B, beat: 1, isFormed: true, hasMajority: true, links: [], data: DATA, ...changes }
}

function request(...records: readonly InstanceRecord[]): PartitionMessage {
  const from = records[0]?.instanceId ?? 7
  return { tag: PARTITION_TAGS.request, from, sightings: records.map((one) => ({ record: one, ageMs: 0 })) }
}

function presentIds(layer: PartitionMonitor): number[] {
  return layer.present.map(({ instanceId }) => instanceId)
}

function rejections(env: RecordingEnv): number {
  return env.takeEvents().filter(({ type }) => type === 'input-rejected').length
}

describe('PartitionMonitor', () => {
  it('lists a silent member as missing, until a majority has gone on without it', () => {
    const [layer, env] = monitor()
    layer.onMessage(B, request(record()))
    env.advance(layer, 11_000)
    expect(layer.missing).toEqual([])
    env.advance(layer, 5000)
    expect(layer.missing).toEqual([B])
    env.advance(layer, 2000)
    expect(layer.missing).toEqual([])
  })

  it('keeps a missing member listed in a minority, for longer than forgetMs', () => {
    const [layer, env] = monitor({ forgetMs: 30_000 }, MINORITY)
    layer.onMessage(B, request(record()))
    env.advance(layer, 60_000)
    expect(layer.missing).toEqual([B])
  })

  it('does not miss an instance whose address has a successor', () => {
    const [layer, env] = monitor({}, MINORITY)
    layer.onMessage(B, request(record()))
    for (let beat = 1; beat < 15; beat++) {
      env.advance(layer, 1000)
      layer.onMessage(B, request(record({ instanceId: 8, beat })))
    }
    expect([layer.missing, presentIds(layer)]).toEqual([[], [SELF, 8]])
  })

  it('ignores an instance that has left, until it turns out to be a member', () => {
    const [layer] = monitor()
    layer.onMessage(B, request(record()))
    layer.setLeft(7, true)
    layer.onMessage(B, request(record({ beat: 2 })))
    expect(presentIds(layer)).toEqual([SELF])
    layer.setLeft(7, false)
    layer.onMessage(B, request(record({ beat: 3 })))
    expect(presentIds(layer)).toEqual([SELF, 7])
  })

  it('ignores another instance at its own address', () => {
    const [layer, env] = monitor()
    layer.onMessage(B, request(record(), record({ instanceId: 9, peer: env.self })))
    expect(presentIds(layer)).toEqual([SELF, 7])
  })

  it('reports each phase of healing when the returned member has completed it', () => {
    const [layer, env] = monitor({}, { progress: () => ({ replicas: 1, unrepaired: 0, unverified: 0 }) })
    let beat = 1
    const hear = (unrepaired: number, unverified: number): unknown => {
      const data = { round: 1, isConnected: true, replicas: 1, unrepaired, unverified }
      for (let period = 0; period < 6; period++) {
        layer.onMessage(B, request(record({ beat: ++beat, data: { ...data, round: beat > 2 ? 1 : 0 } })))
        env.advance(layer, 1000)
      }
      return env.takeEvents().findLast(({ type }) => type === 'healing' || type === 'healed')
    }
    layer.onMessage(B, request(record()))
    env.advance(layer, 30_000)
    expect(hear(9, 2)).toMatchObject({ phase: 'data', done: 1, total: 2 })
    expect(hear(0, 2)).toMatchObject({ phase: 'verification', done: 1, total: 2 })
    const { report } = hear(0, 0) as HealedEvent
    expect(report).toMatchObject({ returned: [B], missingMs: 30_000, isComplete: true })
    expect(report.phases.map(({ phase, done }) => `${phase} ${done}`)).toEqual([
      'membership 2',
      'data 2',
      'verification 2',
    ])
  })

  it('keeps the address of a missing member from being reused until it forgets the member', () => {
    const book = new AddressBook(2)
    const intern = (port: number): PeerId => book.intern(Uint8Array.of(10, 0, 0, 1), port)
    const flood = (first: number): PeerId[] => [first, first + 1, first + 2].map(intern)
    book.pin(intern(1))
    const [layer, env] = monitor({ forgetMs: 60_000 }, { pins: book })
    const peer = intern(2)
    layer.onMessage(peer, request(record({ peer })))
    env.advance(layer, 30_000)
    expect(flood(100)).not.toContain(peer)
    env.advance(layer, 31_000)
    expect(flood(200)).toContain(peer)
  })

  it('overtakes a heartbeat of its own that it never sent', () => {
    const [layer, env] = monitor()
    layer.onMessage(B, request(record(), record({ instanceId: SELF, peer: env.self, beat: 1e9 })))
    env.advance(layer, 1000)
    const sent = (env.takeSent().at(-1) as SentMessage).message as PartitionMessage
    expect(sent.sightings[0]?.record).toMatchObject({ instanceId: SELF, beat: 1e9 + 1 })
  })

  it('makes room for a new instance when its table is full of missing ones', () => {
    const [layer, env] = monitor({ maxMembers: 2 }, MINORITY)
    layer.onMessage(B, request(record()))
    const newcomer = record({ instanceId: 8, peer: 2 as PeerId })
    layer.onMessage(B, request(newcomer))
    expect(presentIds(layer)).toEqual([SELF, 7])
    env.advance(layer, 13_000)
    layer.onMessage(B, request(newcomer))
    expect([presentIds(layer), layer.missing]).toEqual([[SELF, 8], []])
  })

  it('responds with all present records, its own first', () => {
    const [layer, env] = monitor()
    const more = Array.from({ length: 15 }, (_, i) => record({ instanceId: 20 + i, peer: (20 + i) as PeerId }))
    layer.onMessage(B, request(record(), ...more))
    const messages = env.takeSent().map(({ message }) => message as PartitionMessage)
    expect(messages.map(({ tag }) => tag)).toEqual([PARTITION_TAGS.response, PARTITION_TAGS.more])
    const sent = messages.flatMap(({ sightings }) => sightings.map((sighting) => sighting.record.instanceId))
    expect(sent).toEqual([SELF, 7, ...more.map(({ instanceId }) => instanceId)])
  })

  it('drops invalid messages, and heartbeats that would leave no room to advance', () => {
    const [layer, env] = monitor()
    const bad: readonly PartitionMessage[] = [
      { ...request(), from: -1 },
      request(...Array.from({ length: 17 }, () => record())),
      { ...request(), sightings: [{ record: record(), ageMs: Number.NaN }] },
      request(record({ beat: 0.5 })),
      request(record({ beat: 2 ** 52 - 1 })),
      request(record({ links: Array.from({ length: 9 }, () => ({ instanceId: 1, isReachable: true })) })),
      request(record({ data: { ...DATA, unrepaired: -1 } })),
    ]
    for (const message of bad) layer.onMessage(B, message)
    expect([rejections(env), presentIds(layer)]).toEqual([bad.length, [SELF]])
  })
})

describe('the partition option', () => {
  it('applies the write policy', () => {
    const view = { quorumStatus: 'forming', members: 1, missing: [], brokenLinks: [] } as const
    expect(mayWrite('serve', view)).toBe(true)
    expect(mayWrite('read-only-minority', view)).toBe(false)
    expect(mayWrite(({ quorumStatus }) => quorumStatus === 'forming', view)).toBe(true)
  })

  it('rejects invalid settings', () => {
    expect(() => monitor({ expected: 0 })).toThrow('partition.expected')
    expect(() => monitor({ missingAfterMs: 2000 })).toThrow('three periods')
    expect(() => monitor({ policy: 'panic' as 'serve' })).toThrow('partition.policy')
  })
})
