import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { RecordingEnv, type RecordingOptions } from '../../../core/recording-env.ts'
import { AGGREGATION_TAGS } from '../../../core/tags.ts'
import type { AggregatedEvent } from './aggregates.ts'
import { Aggregation } from './aggregation.ts'
import type { AggregationMessage, Answer, Push, Share } from './messages.ts'
import type { AggregationOptions } from './options.ts'

const B = 1 as PeerId
const EPOCH_MS = 30_000

/** A node 0 that talks to node 1. */
function node(
  options: Partial<AggregationOptions> = {},
  recording: RecordingOptions = {},
): [Aggregation, RecordingEnv] {
  const env = new RecordingEnv(recording)
  const layer = new Aggregation(env, { neighbours: [B], sample: () => [B] }, options)
  layer.set('load', 8)
  layer.start()
  return [layer, env]
}

/** The same, without a quantity. */
function idle(): [Aggregation, RecordingEnv] {
  const env = new RecordingEnv()
  const layer = new Aggregation(env, { neighbours: [B], sample: () => [B] })
  layer.start()
  return [layer, env]
}

function sent(env: RecordingEnv): AggregationMessage[] {
  return env.takeSent().map(({ message }) => message as AggregationMessage)
}

/** The first push of a node, which comes within a period. */
function firstPush(layer: Aggregation, env: RecordingEnv): Push {
  while (env.sent.length === 0) env.advance(layer, 50)
  return sent(env)[0] as Push
}

/** A push as from another node that has just begun the epoch. */
function foreign(changes: Partial<Push> = {}): Push {
  const [layer, env] = node({}, { seed: 5 })
  return { ...firstPush(layer, env), ...changes }
}

function weightOf(layer: Aggregation, env: RecordingEnv, id: number): number {
  layer.onMessage(B, { ...foreign({ id }), share: nothing() })
  return 2 * (sent(env).at(-1)?.share?.weight ?? Number.NaN)
}

function nothing(): Share {
  return { weight: 0, tokens: Array.from({ length: 9 }, () => ({ rank: 0x100000000, weight: 0 })), quantities: [] }
}

describe('an exchange', () => {
  it('gives half away and takes half of what the other had', () => {
    const [layer, env] = node()
    const push = firstPush(layer, env)
    expect(push).toMatchObject({ tag: AGGREGATION_TAGS.push, epoch: 1, wantsAnswer: true, share: { weight: 0.5 } })
    expect(push.share.quantities).toMatchObject([{ name: 'load', sum: 4, least: 8, greatest: 8 }])
    const answer: Answer = { ...push, tag: AGGREGATION_TAGS.answer, share: { ...push.share, weight: 0.25 } }
    layer.onMessage(B, answer)
    layer.onMessage(B, answer)
    expect(weightOf(layer, env, 77)).toBe(0.75)
  })

  it('is answered once, however often it is asked for: the same answer comes again', () => {
    const [layer, env] = node()
    const push = foreign()
    for (let i = 0; i < 3; i++) layer.onMessage(B, push)
    const answers = sent(env)
    expect(answers[0]).toMatchObject({ tag: AGGREGATION_TAGS.answer, id: push.id, share: { weight: 0.5 } })
    expect([answers[1], answers[2]]).toEqual([answers[0], answers[0]])
    expect(weightOf(layer, env, 77)).toBe(1)
  })

  it('is asked for eight times; then what was offered is taken back', () => {
    const [layer, env] = node()
    const { id } = firstPush(layer, env)
    env.advance(layer, 1999)
    expect(sent(env).filter((message) => message.id === id).length).toBe(7)
    const other = new Set(env.sent.map(({ message }) => (message as Push).id))
    expect(other.has(id)).toBe(false)
    env.advance(layer, 10)
    expect(sent(env).some((message) => message.id === id)).toBe(false)
  })

  it('loses nothing to a peer that is dead', () => {
    const [layer, env] = node({ periodMs: 1000 })
    env.advance(layer, 9000)
    // what is not under way is there: of the last two or three offers each took half
    expect(weightOf(layer, env, 77)).toBeGreaterThanOrEqual(0.125)
  })

  it('needs no answer if it is push-sum: each gives and forgets', () => {
    const [layer, env] = node({ method: 'push-sum' })
    env.advance(layer, 3000)
    const pushes = sent(env) as Push[]
    expect(pushes.map(({ wantsAnswer, share }) => [wantsAnswer, share.weight])).toEqual([
      [false, 0.5],
      [false, 0.25],
      [false, 0.125],
    ])
    layer.onMessage(B, foreign({ wantsAnswer: false }))
    expect(sent(env)).toEqual([])
  })

  it('goes over a link if it is too large for a packet', () => {
    const [layer, env] = node({}, { sizeOf: () => 2000 })
    env.advance(layer, 1000)
    expect(env.sent[0]?.channel).toBe('link')
  })
})

describe('an epoch', () => {
  it('ends with a result, and the next one begins with what is there then', () => {
    const [layer, env] = node()
    layer.set('load', 10)
    layer.set('new', 3)
    env.advance(layer, EPOCH_MS + 1000)
    const [event] = env.takeEvents() as AggregatedEvent[]
    expect(event).toMatchObject({ type: 'aggregated', aggregates: { epoch: 1, nodes: { value: 1, error: 0 } } })
    expect(event?.aggregates).toBe(layer.latest)
    expect(layer.latest?.quantities.get('load')?.mean.value).toBe(8)
    expect(layer.latest?.quantities.get('new')?.mean.value).toBe(3)
    layer.withdraw('new')
    env.advance(layer, 2 * EPOCH_MS)
    expect(layer.latest?.epoch).toBe(3)
    expect([...(layer.latest?.quantities ?? [])].map(([name, { mean }]) => [name, mean.value])).toEqual([['load', 10]])
  })

  it('that is later is joined at once: with all values if it is young, else without', () => {
    for (const [ageMs, weight] of [[9000, 1] as const, [11_000, 0] as const]) {
      const [layer, env] = node()
      layer.onMessage(B, foreign({ epoch: 5, ageMs, share: nothing() }))
      expect(sent(env)).toMatchObject([{ epoch: 5, share: { weight: weight / 2 } }])
      expect(env.events).toEqual([])
      env.advance(layer, EPOCH_MS - ageMs + 1000)
      expect(layer.latest?.epoch).toBe(weight === 0 ? undefined : 5)
    }
  })

  it('that is earlier is left: who is in it is told of the later one, and what it gives is not taken', () => {
    const [layer, env] = node()
    env.advance(layer, EPOCH_MS + 1000)
    env.takeSent()
    layer.onMessage(B, foreign())
    expect(sent(env)).toMatchObject([{ tag: AGGREGATION_TAGS.answer, epoch: 2, share: undefined }])
  })
})

describe('a node that has nothing and wants nothing', () => {
  it('sleeps, takes part when another begins, and sleeps again when nobody has anything any more', () => {
    const [layer, env] = idle()
    env.advance(layer, 100_000)
    expect([env.pendingTimers, sent(env), layer.latest]).toEqual([0, [], undefined])
    layer.onMessage(B, foreign())
    expect(sent(env).map(({ tag }) => tag)).toEqual([AGGREGATION_TAGS.answer, AGGREGATION_TAGS.push])
    env.advance(layer, EPOCH_MS + 1000)
    expect(layer.latest?.quantities.get('load')?.mean.value).toBe(8)
    env.advance(layer, EPOCH_MS + 3000)
    expect([env.pendingTimers, layer.latest]).toEqual([0, undefined])
    expect(env.takeEvents()).toMatchObject([{ aggregates: { epoch: 1 } }, { aggregates: { epoch: 2 } }])
  })

  it('wakes all by a later epoch than they know, and asks for its value whenever one begins', () => {
    const [layer, env] = idle()
    layer.onMessage(B, foreign({ epoch: 5, ageMs: 2 * EPOCH_MS }))
    expect(env.pendingTimers).toBe(0)
    let load: number | undefined = 3
    env.takeSent()
    layer.set('load', () => load)
    expect(firstPush(layer, env)).toMatchObject({ epoch: 6, share: { quantities: [{ name: 'load', sum: 1.5 }] } })
    for (load of [undefined, Number.NaN, 4]) {
      env.advance(layer, EPOCH_MS)
      expect(layer.latest?.quantities.size).toBe(load === undefined ? 1 : 0)
    }
    env.advance(layer, EPOCH_MS)
    expect(layer.latest?.quantities.get('load')?.mean.value).toBe(4)
  })
})

describe('what makes no sense', () => {
  it('is thrown away, so that one bad number does not spread', () => {
    const [layer, env] = node()
    const good = foreign()
    const [quantity] = good.share.quantities
    const bad: readonly Partial<Push>[] = [
      { epoch: Number.NaN },
      { epoch: 0 },
      { epoch: 2 ** 53 },
      { ageMs: -1 },
      { ageMs: Number.POSITIVE_INFINITY },
      { id: 0.5 },
      { share: { ...good.share, weight: Number.NaN } },
      { share: { ...good.share, tokens: [] } },
      { share: { ...good.share, tokens: good.share.tokens.map(({ rank }) => ({ rank, weight: -1 })) } },
      {
        share: {
          ...good.share,
          quantities: Array.from({ length: 65 }, () => quantity as NonNullable<typeof quantity>),
        },
      },
      ...[
        { name: 'x'.repeat(129) },
        { sum: Number.POSITIVE_INFINITY },
        { least: 9, greatest: 8 },
        { least: Number.NaN },
        { buckets: [{ index: 0.5, weight: 1 }] },
        { buckets: [{ index: 1, weight: Number.NaN }] },
        { buckets: Array.from({ length: 1282 }, () => ({ index: 1, weight: 0 })) },
      ].map(
        (wrong) => ({ share: { ...good.share, quantities: [{ ...(quantity as object), ...wrong }] } }) as Partial<Push>,
      ),
    ]
    for (const changes of bad) layer.onMessage(B, { ...good, ...changes })
    expect([layer.refused, sent(env)]).toEqual([bad.length, []])
    layer.onMessage(B, good)
    expect(sent(env).length).toBe(1)
  })

  it('cannot be set either', () => {
    const [layer] = node({ maxQuantities: 1 })
    expect(() => layer.set('load', Number.NaN)).toThrow(RangeError)
    expect(() => layer.set('é'.repeat(65), 1)).toThrow('128 bytes')
    expect(() => layer.set('other', 1)).toThrow('no room')
    expect(() => node({ method: 'pull' as 'push-sum' })).toThrow('push-pull or push-sum')
    expect(() => node({ cycles: 2 })).toThrow('aggregation.cycles')
    expect(() => layer.latest?.quantities.get('load')?.quantile(2)).not.toThrow()
  })
})
