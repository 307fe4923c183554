import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { RecordingEnv, type RecordingOptions } from '../../../core/recording-env.ts'
import type { AggregatedEvent } from './aggregates.ts'
import { Aggregation } from './aggregation.ts'
import { AGGREGATION_TAGS, type AggregationMessage, type Push, type PushResponse, type Share } from './messages.ts'
import type { AggregationOptions } from './options.ts'

const B = 1 as PeerId
const EPOCH_MS = 30_000

/** Creates node 0 with one quantity and node 1 as its only peer. */
function node(
  options: Partial<AggregationOptions> = {},
  recording: RecordingOptions = {},
): [Aggregation, RecordingEnv] {
  const env = new RecordingEnv(recording)
  const layer = new Aggregation(env, { neighbors: [B], sample: () => [B] }, options)
  layer.set('load', 8)
  layer.start()
  return [layer, env]
}

/** Creates the same node without a quantity. */
function idle(): [Aggregation, RecordingEnv] {
  const env = new RecordingEnv()
  const layer = new Aggregation(env, { neighbors: [B], sample: () => [B] })
  layer.start()
  return [layer, env]
}

function sent(env: RecordingEnv): AggregationMessage[] {
  return env.takeSent().map(({ message }) => message as AggregationMessage)
}

/** Advances time until the node sends its first push, which takes at most one period. */
function firstPush(layer: Aggregation, env: RecordingEnv): Push {
  while (env.sent.length === 0) env.advance(layer, 50)
  return sent(env)[0] as Push
}

/** Returns a push from another node that has just started the epoch. */
function remotePush(changes: Partial<Push> = {}): Push {
  const [layer, env] = node({}, { seed: 5 })
  return { ...firstPush(layer, env), ...changes }
}

function weightOf(layer: Aggregation, env: RecordingEnv, id: number): number {
  layer.onMessage(B, { ...remotePush({ id }), share: emptyShare() })
  return 2 * (sent(env).at(-1)?.share?.weight ?? Number.NaN)
}

function emptyShare(): Share {
  return { weight: 0, tokens: Array.from({ length: 9 }, () => ({ rank: 0x100000000, weight: 0 })), quantities: [] }
}

describe('an exchange', () => {
  it("sends half of the mass and adds the peer's half once", () => {
    const [layer, env] = node()
    const push = firstPush(layer, env)
    expect(push).toMatchObject({ tag: AGGREGATION_TAGS.push, epoch: 1, wantsResponse: true, share: { weight: 0.5 } })
    expect(push.share.quantities).toMatchObject([{ name: 'load', sum: 4, min: 8, max: 8 }])
    const answer: PushResponse = { ...push, tag: AGGREGATION_TAGS.response, share: { ...push.share, weight: 0.25 } }
    layer.onMessage(B, answer)
    layer.onMessage(B, answer)
    expect(weightOf(layer, env, 77)).toBe(0.75)
  })

  it('responds to a duplicate push with the cached response', () => {
    const [layer, env] = node()
    const push = remotePush()
    for (let i = 0; i < 3; i++) layer.onMessage(B, push)
    const answers = sent(env)
    expect(answers[0]).toMatchObject({ tag: AGGREGATION_TAGS.response, id: push.id, share: { weight: 0.5 } })
    expect([answers[1], answers[2]]).toEqual([answers[0], answers[0]])
    expect(weightOf(layer, env, 77)).toBe(1)
  })

  it('sends an unanswered push eight times, then reclaims the share', () => {
    const [layer, env] = node()
    const { id } = firstPush(layer, env)
    env.advance(layer, 1999)
    expect(sent(env).filter((message) => message.id === id).length).toBe(7)
    const other = new Set(env.sent.map(({ message }) => (message as Push).id))
    expect(other.has(id)).toBe(false)
    env.advance(layer, 10)
    expect(sent(env).some((message) => message.id === id)).toBe(false)
  })

  it('loses no mass to a dead peer', () => {
    const [layer, env] = node({ periodMs: 1000 })
    env.advance(layer, 9000)
    // only the last two or three pushes are still in flight, and each took half
    expect(weightOf(layer, env, 77)).toBeGreaterThanOrEqual(0.125)
  })

  it('expects no response with push-sum', () => {
    const [layer, env] = node({ method: 'push-sum' })
    env.advance(layer, 3000)
    const pushes = sent(env) as Push[]
    expect(pushes.map(({ wantsResponse, share }) => [wantsResponse, share.weight])).toEqual([
      [false, 0.5],
      [false, 0.25],
      [false, 0.125],
    ])
    layer.onMessage(B, remotePush({ wantsResponse: false }))
    expect(sent(env)).toEqual([])
  })

  it('uses a connection if the message is too large for a packet', () => {
    const [layer, env] = node({}, { sizeOf: () => 2000 })
    env.advance(layer, 1000)
    expect(env.sent[0]?.channel).toBe('connection')
  })
})

describe('an epoch', () => {
  it('produces a result, and the next epoch starts from the current values', () => {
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

  it('is joined immediately if newer, but contributed to only in its first third', () => {
    for (const [ageMs, weight] of [[9000, 1] as const, [11_000, 0] as const]) {
      const [layer, env] = node()
      layer.onMessage(B, remotePush({ epoch: 5, ageMs, share: emptyShare() }))
      expect(sent(env)).toMatchObject([{ epoch: 5, share: { weight: weight / 2 } }])
      expect(env.events).toEqual([])
      env.advance(layer, EPOCH_MS - ageMs + 1000)
      expect(layer.latest?.epoch).toBe(weight === 0 ? undefined : 5)
    }
  })

  it('is ignored if older, and the sender is informed of the current epoch', () => {
    const [layer, env] = node()
    env.advance(layer, EPOCH_MS + 1000)
    env.takeSent()
    layer.onMessage(B, remotePush())
    expect(sent(env)).toMatchObject([{ tag: AGGREGATION_TAGS.response, epoch: 2, share: undefined }])
  })
})

describe('a node without quantities', () => {
  it("stays idle, joins a peer's epoch, and goes idle again when no quantities remain", () => {
    const [layer, env] = idle()
    env.advance(layer, 100_000)
    expect([env.pendingTimers, sent(env), layer.latest]).toEqual([0, [], undefined])
    layer.onMessage(B, remotePush())
    expect(sent(env).map(({ tag }) => tag)).toEqual([AGGREGATION_TAGS.response, AGGREGATION_TAGS.push])
    env.advance(layer, EPOCH_MS + 1000)
    expect(layer.latest?.quantities.get('load')?.mean.value).toBe(8)
    env.advance(layer, EPOCH_MS + 3000)
    expect([env.pendingTimers, layer.latest]).toEqual([0, undefined])
    expect(env.takeEvents()).toMatchObject([{ aggregates: { epoch: 1 } }, { aggregates: { epoch: 2 } }])
  })

  it('starts a newer epoch when a quantity is set, and polls its source once per epoch', () => {
    const [layer, env] = idle()
    layer.onMessage(B, remotePush({ epoch: 5, ageMs: 2 * EPOCH_MS }))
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

describe('validation', () => {
  it('drops messages with invalid numbers', () => {
    const [layer, env] = node()
    const good = remotePush()
    const [quantity] = good.share.quantities
    const bad: readonly Partial<Push>[] = [
      { epoch: Number.NaN },
      { epoch: 0 },
      { epoch: 2 ** 53 },
      { epoch: 2 ** 52 - 1 }, // the next epoch would be invalid
      { share: { ...good.share, weight: Number.MAX_VALUE } },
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
        { min: 9, max: 8 },
        { min: Number.NaN },
        { buckets: [{ index: 0.5, weight: 1 }] },
        { buckets: [{ index: 1, weight: Number.NaN }] },
        { buckets: Array.from({ length: 1282 }, () => ({ index: 1, weight: 0 })) },
      ].map(
        (overrides) =>
          ({ share: { ...good.share, quantities: [{ ...(quantity as object), ...overrides }] } }) as Partial<Push>,
      ),
    ]
    for (const changes of bad) layer.onMessage(B, { ...good, ...changes })
    expect([layer.rejected, sent(env)]).toEqual([bad.length, []])
    layer.onMessage(B, good)
    expect(sent(env).length).toBe(1)
  })

  it('rejects invalid values and options', () => {
    const [layer] = node({ maxQuantities: 1 })
    expect(() => layer.set('load', Number.NaN)).toThrow(RangeError)
    expect(() => layer.set('é'.repeat(65), 1)).toThrow('128 bytes')
    expect(() => layer.set('other', 1)).toThrow('limit of 1 quantities')
    expect(() => node({ method: 'pull' as 'push-sum' })).toThrow('one of push-pull, push-sum')
    expect(() => node({ cycles: 2 })).toThrow('aggregation.cycles')
    expect(() => layer.latest?.quantities.get('load')?.quantile(2)).not.toThrow()
  })
})
