import { BoundedStream } from 'hearsay-common/io'
import { describe, expect, it } from 'vitest'
import { ClientStreams } from './client-streams.ts'

/** A client's streams with one source of numbers, and the numbers sent so far. */
interface Fixture {
  readonly streams: ClientStreams
  readonly sent: number[]
  readonly source: BoundedStream<number>
  /** Lets the pending send complete. */
  readonly drain: () => void
}

class Numbers extends BoundedStream<number> {
  readonly #onLost: () => void

  constructor(signal: AbortSignal, onLost: () => void) {
    super({ signal, limit: 3 }, () => {})
    this.#onLost = onLost
  }

  protected override onDropped(): void {
    this.#onLost()
  }
}

let lost = 0

/** Creates a client that accepts one record at a time. */
function setup(last?: Uint8Array): Fixture {
  lost = 0
  const sent: number[] = []
  let drain = (): void => {}
  const send = ([value = 0]: Uint8Array): Promise<void> => {
    sent.push(value)
    return new Promise((resolve) => (drain = resolve))
  }
  const streams = new ClientStreams({ send, onLost: (records) => void (lost += records) })
  let source: BoundedStream<number> | undefined
  const open = (signal: AbortSignal): BoundedStream<number> =>
    (source = new Numbers(signal, () => streams.countLost(1)))
  streams.follow(1, open, (value) => Uint8Array.of(value), last)
  return { streams, sent, source: source as unknown as BoundedStream<number>, drain: () => drain() }
}

/** Waits for all pending microtasks. */
const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

describe('ClientStreams', () => {
  it('applies backpressure, and drops and counts the oldest items on overflow', async () => {
    const { sent, source, drain } = setup()
    for (let i = 1; i <= 6; i++) source.push(i)
    await settle()
    expect([sent, lost]).toEqual([[1], 2])
    for (let i = 0; i < 3; i++) {
      drain()
      await settle()
    }
    expect(sent).toEqual([1, 4, 5, 6])
  })

  it('sends the last record when the source ends, but not when the client stops the stream', async () => {
    const ended = setup(Uint8Array.of(99))
    ended.source.end()
    await settle()
    expect([ended.sent, ended.streams.has(1)]).toEqual([[99], false])
    const stopped = setup(Uint8Array.of(99))
    stopped.source.push(1)
    stopped.streams.stopAll()
    await settle()
    expect([stopped.sent, stopped.source.isEnded]).toEqual([[], true])
  })

  it('limits the number of open streams', () => {
    const { streams } = setup()
    const open = (signal: AbortSignal): BoundedStream<number> => new Numbers(signal, () => {})
    for (let seq = 2; seq <= 256; seq++) {
      streams.assertCapacity()
      streams.follow(seq, open, () => undefined)
    }
    expect(() => streams.assertCapacity()).toThrow(/256 streams and queries are open/)
    streams.stop(5)
    streams.assertCapacity()
    streams.stopAll()
  })
})
