import { describe, expect, it } from 'vitest'
import { AddressBook } from '../../../core/address-book.ts'
import type { PeerId } from '../../../core/env.ts'
import { RecordingEnv, type SentMessage } from '../../../core/recording-env.ts'
import type { PartitionEvent } from './events.ts'
import {
  type Configurations,
  type EndedInstance,
  type InstanceRecord,
  PARTITION_TAGS,
  type PartitionMessage,
  type Sightings,
} from './messages.ts'
import type { PartitionOptions } from './options.ts'
import { PartitionGuard } from './partition-guard.ts'

const B = 1 as PeerId
/** Before a guard forms a cluster, it waits for `settleMs`, and then two periods for its silent peer. */
const FORMED_MS = 9000

/** Starts a guard on node 0, whose only peer is node 1. */
function guard(options: Partial<PartitionOptions<PeerId>> = {}): [PartitionGuard, RecordingEnv] {
  const env = new RecordingEnv()
  const layer = new PartitionGuard(env, { neighbors: [B], sample: () => [B] }, { expected: 1, ...options })
  layer.start()
  return [layer, env]
}

function record(changes: Partial<InstanceRecord> = {}): InstanceRecord {
  const votes = { agreed: 0, highest: 0, votes: [] }
  return { instanceId: 7, peer: B, beat: 1, ...votes, links: [], isRefused: false, data: undefined, ...changes }
}

function sightings(changes: Partial<Sightings> = {}): Sightings {
  return { tag: PARTITION_TAGS.request, from: 7, sightings: [{ record: record(), ageMs: 0 }], ...changes }
}

function left(instanceId: number): EndedInstance {
  return { instanceId, hasLeft: true, ageMs: 0 }
}

function configurations(changes: Partial<Configurations> = {}): Configurations {
  const state = { agreed: { id: 0, number: 0, members: [] }, proposed: [], ended: [] }
  return { tag: PARTITION_TAGS.configurations, from: 7, sightings: [], ...state, ...changes }
}

function rejections(env: RecordingEnv): number {
  return env.takeEvents().filter(({ type }) => type === 'input-rejected').length
}

describe('PartitionGuard', () => {
  it('forms a majority alone if expected is 1', () => {
    const [layer, env] = guard({ policy: 'read-only-minority' })
    expect([layer.mayWrite, layer.view.quorumStatus]).toEqual([false, 'forming'])
    env.advance(layer, FORMED_MS)
    expect([layer.mayWrite, layer.view]).toEqual([
      true,
      { quorumStatus: 'majority', members: 1, missing: [], brokenLinks: [] },
    ])
    expect(env.takeEvents().map(({ type }) => type)).toEqual(['partition', 'vote', 'voters'])
  })

  it('rejects counters that would leave no room to advance', () => {
    const [layer, env] = guard()
    const absurd = 2 ** 52 - 1
    for (const changes of [{ beat: absurd }, { highest: absurd }])
      layer.onMessage(B, sightings({ sightings: [{ record: record(changes), ageMs: 0 }] }))
    layer.onMessage(B, configurations({ agreed: { id: 1, number: absurd, members: [7] } }))
    env.advance(layer, FORMED_MS)
    expect([rejections(env), layer.view.quorumStatus]).toEqual([3, 'majority'])
  })

  it('names a newcomer that has cost it the majority by crashing during its vote', () => {
    const [layer, env] = guard()
    env.advance(layer, FORMED_MS)
    const { from } = (env.takeSent().at(-1) as SentMessage).message as Sightings
    const proposed = [{ id: 5, number: 2, members: [7, from] }]
    layer.onMessage(B, configurations({ sightings: sightings().sightings, proposed }))
    env.advance(layer, 30_000)
    expect(layer.view).toMatchObject({ quorumStatus: 'minority', members: 2, missing: [B] })
  })

  it('waits for the heartbeats of voters that it has just learned of, but not forever', () => {
    const [layer, env] = guard({ expected: 3, policy: 'read-only-minority' })
    env.advance(layer, 60_000)
    const agreed = { id: 1, number: 1, members: [7, 8, 9] }
    layer.onMessage(B, configurations({ sightings: sightings().sightings, agreed }))
    env.advance(layer, 3000)
    expect([layer.view.quorumStatus, layer.mayWrite]).toEqual(['forming', false])
    env.advance(layer, 4000)
    expect([layer.view.quorumStatus, layer.mayWrite]).toEqual(['minority', false])
  })

  it('keeps its majority when newcomers crash right after they have appeared', () => {
    const [layer, env] = guard()
    env.advance(layer, FORMED_MS)
    const newcomers = [2 ** 48 + 1, 2 ** 48 + 2].map((instanceId) => ({ record: record({ instanceId }), ageMs: 0 }))
    layer.onMessage(B, sightings({ sightings: newcomers }))
    env.advance(layer, 30_000)
    expect(layer.view).toMatchObject({ quorumStatus: 'majority', members: 1 })
  })

  it('keeps the address of a missing member from being reused until it forgets the member', () => {
    const book = new AddressBook(2)
    const intern = (port: number): PeerId => book.intern(Uint8Array.of(10, 0, 0, 1), port)
    const flood = (first: number): PeerId[] => [first, first + 1, first + 2].map(intern)
    const env = new RecordingEnv()
    const options = { expected: 1, forgetMs: 60_000 }
    const layer = new PartitionGuard(env, { neighbors: [], sample: () => [] }, options, undefined, book)
    book.pin(intern(1))
    layer.start()
    const peer = intern(2)
    layer.onMessage(peer, sightings({ sightings: [{ record: record({ peer }), ageMs: 0 }] }))
    env.advance(layer, 30_000)
    expect(flood(100)).not.toContain(peer)
    env.advance(layer, 31_000)
    expect(flood(200)).toContain(peer)
  })

  it('overtakes a heartbeat of its own that it never sent', () => {
    const [layer, env] = guard()
    const ownRecord = (): InstanceRecord => {
      env.advance(layer, 1000)
      return ((env.takeSent().at(-1) as SentMessage).message as Sightings).sightings[0]?.record as InstanceRecord
    }
    layer.onMessage(B, sightings({ sightings: [{ record: { ...ownRecord(), beat: 1e9 }, ageMs: 0 }] }))
    expect(ownRecord().beat).toBe(1e9 + 1)
  })

  it('makes room for a new instance when its table is full of instances that have ended', () => {
    const [layer, env] = guard({ maxMembers: 3 })
    const ended = [5, 6].map((instanceId) => ({ record: record({ instanceId }), ageMs: 0 }))
    layer.onMessage(B, configurations({ sightings: ended, ended: [5, 6].map(left) }))
    layer.onMessage(B, sightings())
    const known = ((env.takeSent()[0] as SentMessage).message as Sightings).sightings.map(
      (sighting) => sighting.record.instanceId,
    )
    expect(known.slice(1)).toEqual([7])
  })

  it('responds with all records, its own first, and sends configurations to a peer that is behind', () => {
    const [layer, env] = guard()
    env.advance(layer, FORMED_MS)
    env.takeSent()
    const more = Array.from({ length: 15 }, (_, i) => ({
      record: record({ instanceId: 20 + i, peer: (20 + i) as PeerId }),
      ageMs: 5,
    }))
    layer.onMessage(B, sightings({ sightings: [{ record: record(), ageMs: 0 }, ...more] }))
    const messages = env.takeSent().map(({ message }) => message as PartitionMessage)
    expect(messages.map(({ tag }) => tag)).toEqual([
      PARTITION_TAGS.response,
      PARTITION_TAGS.more,
      PARTITION_TAGS.configurations,
    ])
    expect(messages[0]).toMatchObject({
      sightings: [{ record: { peer: 0 } }, { record: { instanceId: 7 } }, ...more.slice(0, 14)],
    })
    expect(messages[2]).toMatchObject({ agreed: { number: 1 }, proposed: [] })
  })

  it('treats another instance at its own address as stopped', () => {
    const [layer, env] = guard()
    layer.onMessage(B, sightings({ sightings: [{ record: record({ instanceId: 3, peer: env.self }), ageMs: 100 }] }))
    expect(env.takeSent().at(-1)?.message).toMatchObject({ ended: [{ instanceId: 3, hasLeft: false }] })
  })

  it('applies the write policy', () => {
    for (const [policy, mayWrite] of [
      ['serve', true],
      ['read-only-minority', false],
      [({ quorumStatus }: { quorumStatus: string }) => quorumStatus === 'forming', true],
    ] as const) {
      expect(guard({ policy })[0].mayWrite).toBe(mayWrite)
    }
  })

  it('announces a leave, and does not count a member that left as missing', () => {
    const [layer, env] = guard({ expected: 2 })
    const [other, others] = guard()
    other.onMessage(B, sightings())
    others.advance(other, 1000)
    other.leave()
    const leaveMessage = others.takeSent().at(-1)?.message as Configurations
    expect(leaveMessage.ended).toEqual([left(leaveMessage.from)])
    layer.onMessage(B, leaveMessage)
    env.advance(layer, 60_000)
    expect(layer.view.missing).toEqual([])
  })

  it('drops invalid messages', () => {
    const [layer, env] = guard()
    const configuration = { id: 1, number: 1, members: [7] }
    const bad: readonly PartitionMessage[] = [
      sightings({ from: -1 }),
      sightings({ sightings: Array.from({ length: 17 }, () => ({ record: record(), ageMs: 0 })) }),
      sightings({ sightings: [{ record: record(), ageMs: Number.NaN }] }),
      ...[
        { beat: 0.5 },
        { votes: [2 ** 60] },
        { votes: Array.from({ length: 9 }, () => 1) },
        { links: Array.from({ length: 9 }, () => ({ instanceId: 1, isReachable: true })) },
        { data: { round: 0, isConnected: true, replicas: 1, unrepaired: -1, unverified: 0 } },
      ].map((invalid) => sightings({ sightings: [{ record: record(invalid), ageMs: 0 }] })),
      configurations({ agreed: { ...configuration, number: Number.NaN } }),
      configurations({ proposed: [{ ...configuration, members: [0.5] }] }),
      configurations({ proposed: Array.from({ length: 9 }, () => configuration) }),
      configurations({ ended: [left(2 ** 60)] }),
      configurations({ ended: Array.from({ length: 1025 }, () => left(1)) }),
    ]
    for (const message of bad) layer.onMessage(B, message)
    expect(rejections(env)).toBe(bad.length)
  })

  it('rejects invalid options', () => {
    expect(() => guard({ expected: 0 })).toThrow('partition.expected')
    expect(() => guard({ missingAfterMs: 2000 })).toThrow('three periods')
    expect(() => guard({ policy: 'panic' as 'serve' })).toThrow('partition.policy')
  })

  it('emits an event when a member goes missing', () => {
    const [layer, env] = guard({ expected: 2 })
    for (let beat = 1; beat < 30; beat++) {
      layer.onMessage(B, sightings({ sightings: [{ record: record({ beat, agreed: 1, highest: 1 }), ageMs: 0 }] }))
      const instances = [7, (env.sent[0]?.message as Sightings | undefined)?.from ?? 7]
      const agreed = { id: 1, number: 1, members: instances }
      if (beat > 2) layer.onMessage(B, configurations({ agreed }))
      env.advance(layer, 1000)
    }
    expect(layer.view).toMatchObject({ quorumStatus: 'majority', members: 2, missing: [] })
    env.takeEvents()
    env.advance(layer, 13_000)
    const [event] = env.takeEvents() as PartitionEvent[]
    expect(event?.view).toEqual({ quorumStatus: 'minority', members: 2, missing: [B], brokenLinks: [] })
  })
})
