import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { RecordingEnv } from '../../../core/recording-env.ts'
import { PARTITION_TAGS } from '../../../core/tags.ts'
import type { PartitionEvent } from './events.ts'
import type { PartitionMessage, Row, Sightings } from './messages.ts'
import type { PartitionOptions } from './options.ts'
import { PartitionGuard } from './partition-guard.ts'

const B = 1 as PeerId

/** A node 0 that talks to node 1. */
function guard(options: Partial<PartitionOptions> = {}): [PartitionGuard, RecordingEnv] {
  const env = new RecordingEnv()
  const layer = new PartitionGuard(env, { neighbours: [B], sample: () => [B] }, { expected: 1, ...options })
  layer.start()
  return [layer, env]
}

function row(changes: Partial<Row> = {}): Row {
  const votes = { agreed: 0, highest: 0, votes: [] }
  return { life: 7, peer: B, beat: 1, ended: [], ...votes, links: [], data: undefined, ...changes }
}

function sightings(changes: Partial<Sightings> = {}): Sightings {
  return { tag: PARTITION_TAGS.ask, from: 7, sightings: [{ row: row(), ageMs: 0 }], ...changes }
}

describe('a guard', () => {
  it('that expects nobody else agrees with itself', () => {
    const [layer, env] = guard({ policy: 'read-only-minority' })
    expect([layer.mayWrite, layer.view.standing]).toEqual([false, 'forming'])
    env.advance(layer, 7000)
    expect([layer.mayWrite, layer.view]).toEqual([true, { standing: 'majority', members: 1, missing: [], cuts: [] }])
    expect(env.takeEvents().map(({ type }) => type)).toEqual(['partition'])
  })

  it('answers a question with all it knows, itself first, and teaches who is behind', () => {
    const [layer, env] = guard()
    env.advance(layer, 7000)
    env.takeSent()
    const more = Array.from({ length: 15 }, (_, i) => ({
      row: row({ life: 20 + i, peer: (20 + i) as PeerId }),
      ageMs: 5,
    }))
    layer.onMessage(B, sightings({ sightings: [{ row: row(), ageMs: 0 }, ...more] }))
    const messages = env.takeSent().map(({ message }) => message as PartitionMessage)
    expect(messages.map(({ tag }) => tag)).toEqual([
      PARTITION_TAGS.answer,
      PARTITION_TAGS.more,
      PARTITION_TAGS.configurations,
    ])
    expect(messages[0]).toMatchObject({ sightings: [{ row: { peer: 0 } }, { row: { life: 7 } }, ...more.slice(0, 14)] })
    expect(messages[2]).toMatchObject({ agreed: { number: 1 }, proposed: [] })
  })

  it('takes another process at its own address for its dead predecessor', () => {
    const [layer, env] = guard()
    layer.onMessage(B, sightings({ sightings: [{ row: row({ life: 3, peer: env.self }), ageMs: 100 }] }))
    env.advance(layer, 1000)
    expect(env.takeSent().at(-1)?.message).toMatchObject({ sightings: [{ row: { ended: [3] } }, {}] })
  })

  it('lets the policy say who may write', () => {
    for (const [policy, mayWrite] of [
      ['serve', true],
      ['read-only-minority', false],
      [({ standing }: { standing: string }) => standing === 'forming', true],
    ] as const) {
      expect(guard({ policy })[0].mayWrite).toBe(mayWrite)
    }
  })

  it('tells when somebody leaves, and misses nobody who has', () => {
    const [layer, env] = guard({ expected: 2 })
    const [other, others] = guard()
    other.onMessage(B, sightings())
    others.advance(other, 1000)
    other.leave()
    const farewell = others.takeSent().at(-1)?.message as Sightings
    expect(farewell.sightings[0]?.row.ended).toEqual([farewell.from])
    layer.onMessage(B, farewell)
    env.advance(layer, 60_000)
    expect(layer.view.missing).toEqual([])
  })

  it('throws away what makes no sense', () => {
    const [layer] = guard()
    const one = { id: 1, number: 1, members: [7] }
    const bad: readonly PartitionMessage[] = [
      sightings({ from: -1 }),
      sightings({ sightings: Array.from({ length: 17 }, () => ({ row: row(), ageMs: 0 })) }),
      sightings({ sightings: [{ row: row(), ageMs: Number.NaN }] }),
      ...[
        { beat: 0.5 },
        { ended: [2 ** 60] },
        { votes: Array.from({ length: 9 }, () => 1) },
        { links: Array.from({ length: 9 }, () => ({ life: 1, isHeard: true })) },
        { data: { unrepaired: -1, digest: 0 } },
      ].map((wrong) => sightings({ sightings: [{ row: row(wrong), ageMs: 0 }] })),
      { tag: PARTITION_TAGS.configurations, agreed: { ...one, number: Number.NaN }, proposed: [] },
      { tag: PARTITION_TAGS.configurations, agreed: one, proposed: [{ ...one, members: [0.5] }] },
      { tag: PARTITION_TAGS.configurations, agreed: one, proposed: Array.from({ length: 9 }, () => one) },
    ]
    for (const message of bad) layer.onMessage(B, message)
    expect(layer.refused).toBe(bad.length)
  })

  it('refuses settings that cannot be', () => {
    expect(() => guard({ expected: 0 })).toThrow('partition.expected')
    expect(() => guard({ freshMs: 2000 })).toThrow('three periods')
    expect(() => guard({ policy: 'panic' as 'serve' })).toThrow('partition.policy')
  })

  it('tells that somebody is missing', () => {
    const [layer, env] = guard({ expected: 2 })
    for (let beat = 1; beat < 30; beat++) {
      layer.onMessage(B, sightings({ sightings: [{ row: row({ beat, agreed: 1, highest: 1 }), ageMs: 0 }] }))
      const lives = [7, (env.sent[0]?.message as Sightings | undefined)?.from ?? 7]
      const agreed = { id: 1, number: 1, members: lives }
      if (beat > 2) layer.onMessage(B, { tag: PARTITION_TAGS.configurations, agreed, proposed: [] })
      env.advance(layer, 1000)
    }
    expect(layer.view).toMatchObject({ standing: 'majority', members: 2, missing: [] })
    env.takeEvents()
    env.advance(layer, 13_000)
    const [event] = env.takeEvents() as PartitionEvent[]
    expect(event?.view).toEqual({ standing: 'minority', members: 2, missing: [B], cuts: [] })
  })
})
