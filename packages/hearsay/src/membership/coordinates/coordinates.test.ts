import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../core/env.ts'
import { RecordingEnv } from '../../core/recording-env.ts'
import { type Coordinate, origin } from './coordinate.ts'
import { type CoordinateCodec, Coordinates } from './coordinates.ts'

/** A fake codec that encodes each coordinate as a one-byte index. */
class FakeCodec implements CoordinateCodec {
  readonly #held: Coordinate[] = []

  encode(coordinate: Coordinate): Uint8Array {
    this.#held.push(coordinate)
    return Uint8Array.of(this.#held.length - 1)
  }

  decode([index = -1]: Uint8Array): Coordinate | undefined {
    return this.#held[index]
  }
}

function setUp() {
  const codec = new FakeCodec()
  let answer = (): Uint8Array => new Uint8Array(0)
  const swim = {
    node: 'self',
    provideAckPayload: (provider: () => Uint8Array) => {
      answer = provider
    },
  }
  const layer = new Coordinates(new RecordingEnv(), swim, codec)
  const memberOf = (node: string) => ({
    node,
    peer: 1 as PeerId,
    meta: new Uint8Array(0),
    versions: [],
    incarnation: 1,
  })
  return {
    layer,
    answer: () => codec.decode(answer()),
    probed: (node: string, rttMs: number, coordinate?: Coordinate) => {
      const payload = coordinate === undefined ? new Uint8Array(0) : codec.encode(coordinate)
      layer.onEvent({ type: 'probed', member: { ...memberOf(node), state: 'alive' }, rttMs, payload } as never)
    },
    reaped: (node: string) => layer.onEvent({ type: 'reap', member: memberOf(node) } as never),
  }
}

describe('Coordinates', () => {
  it('tracks its own coordinate after the first probe, and those of probed members until they are reaped', () => {
    const { layer, answer, probed, reaped } = setUp()
    expect(answer()).toEqual(origin())
    expect([layer.of('self'), layer.of('a'), layer.rttMs('self', 'a')]).toEqual([undefined, undefined, undefined])
    const there = { ...origin(), vec: [0.02, 0, 0, 0, 0, 0, 0, 0], error: 0.1 }
    for (let i = 0; i < 50; i++) probed('a', 20, there)
    expect(layer.of('a')).toStrictEqual(there)
    expect(answer()).toBe(layer.of('self'))
    expect(layer.rttMs('self', 'a')).toBeCloseTo(20, 1)
    expect(layer.rttMs('a', 'self')).toBe(layer.rttMs('self', 'a'))
    reaped('a')
    expect([layer.of('a'), layer.rttMs('self', 'a')]).toEqual([undefined, undefined])
  })

  it('ignores and counts invalid measurements', () => {
    const { layer, probed } = setUp()
    probed('silent', 5)
    expect(layer.rejected).toBe(0)
    probed('flat', 5, origin(2))
    probed('lost', 5, { ...origin(), height: Number.NaN })
    probed('late', 10_001, origin())
    probed('early', -1, origin())
    layer.onEvent({ type: 'probed', member: { node: 'x' }, rttMs: 5, payload: Uint8Array.of(99) } as never)
    expect(layer.rejected).toBe(5)
    expect(['self', 'silent', 'flat', 'lost', 'late', 'early', 'x'].map((node) => layer.of(node))).toEqual(
      Array.from({ length: 7 }, () => undefined),
    )
  })
})
