import { describe, expect, it } from 'vitest'
import { BoundedStream } from '../../../hearsay/src/node/bounded-stream.ts'
import { ClientStreams } from './client-streams.ts'

/** What a client was sent, as numbers, and a source that it follows. */
interface Desk {
  readonly streams: ClientStreams
  readonly sent: number[]
  readonly source: BoundedStream<number>
  /** The client takes what it was sent. */
  readonly take: () => void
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

/** A client that takes one record at a time. */
function desk(last?: Uint8Array): Desk {
  lost = 0
  const sent: number[] = []
  let take = (): void => {}
  const send = ([value = 0]: Uint8Array): Promise<void> => {
    sent.push(value)
    return new Promise((resolve) => (take = resolve))
  }
  const streams = new ClientStreams({ send, onLost: (records) => void (lost += records) })
  let source: BoundedStream<number> | undefined
  const open = (signal: AbortSignal): BoundedStream<number> =>
    (source = new Numbers(signal, () => streams.countLost(1)))
  streams.follow(1, open, (value) => Uint8Array.of(value), last)
  return { streams, sent, source: source as unknown as BoundedStream<number>, take: () => take() }
}

/** Lets all promises settle that can. */
const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

describe('what a client follows', () => {
  it('waits for the client, and loses the oldest of what is too much, counted', async () => {
    const { sent, source, take } = desk()
    for (let i = 1; i <= 6; i++) source.push(i)
    await settle()
    expect([sent, lost]).toEqual([[1], 2])
    for (let i = 0; i < 3; i++) {
      take()
      await settle()
    }
    expect(sent).toEqual([1, 4, 5, 6])
  })

  it('ends with a last record when its source does, but not when the client stops it', async () => {
    const ended = desk(Uint8Array.of(99))
    ended.source.end()
    await settle()
    expect([ended.sent, ended.streams.has(1)]).toEqual([[99], false])
    const stopped = desk(Uint8Array.of(99))
    stopped.source.push(1)
    stopped.streams.stopAll()
    await settle()
    expect([stopped.sent, stopped.source.isEnded]).toEqual([[], true])
  })

  it('is bounded', () => {
    const { streams } = desk()
    const open = (signal: AbortSignal): BoundedStream<number> => new Numbers(signal, () => {})
    for (let seq = 2; seq <= 256; seq++) {
      streams.assertRoom()
      streams.follow(seq, open, () => undefined)
    }
    expect(() => streams.assertRoom()).toThrow(/256 streams and queries are open/)
    streams.stop(5)
    streams.assertRoom()
    streams.stopAll()
  })
})
