import { decodeUtf8, encodeUtf8 } from 'hearsay-common'
import { SocketBudget, UNAUTHENTICATED_LIMITS } from 'hearsay-common/io'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { StreamCodec } from '../codec/index.ts'
import { AddressBook } from '../core/address-book.ts'
import type { PeerId } from '../core/env.ts'
import type { Message } from '../core/message.ts'
import type { Socket, SocketListener } from '../host/network.ts'
import { SWIM_TAGS, type UserData } from '../membership/swim/messages.ts'
import type { TransportContext } from './context.ts'
import { DropLog } from './drop-log.ts'
import { StreamExchanges } from './stream-exchanges.ts'

const PING = { tag: SWIM_TAGS.streamPing, sequence: 7, node: 'b' } as Message
const PUSH_PULL = { tag: SWIM_TAGS.pushPull, join: true, members: [], state: undefined } as Message
const REPLY = { ...PUSH_PULL, tag: SWIM_TAGS.pushPullReply } as Message
const REFUSAL = { tag: SWIM_TAGS.refusal, reason: 'no key' } as Message
const IP = Uint8Array.of(127, 0, 0, 1)

class RecordingSocket implements Socket {
  readonly written: Uint8Array[] = []
  state: 'open' | 'ended' | 'destroyed' = 'open'

  write(bytes: Uint8Array): boolean {
    return this.written.push(bytes) > 0
  }

  end(): void {
    this.state = 'ended'
  }

  destroy(): void {
    this.state = 'destroyed'
  }

  pause(): void {}

  resume(): void {}
}

/** Creates the exchanges of a node whose sockets the test drives. */
function setUp() {
  const book = new AddressBook(1)
  const codec = new StreamCodec({ book, bindPort: () => 1, dialect: 'memberlist', compress: false })
  const dials: { socket: RecordingSocket; listener: SocketListener }[] = []
  const outcomes: string[] = []
  const connect = (_to: PeerId, listener: SocketListener): Socket => {
    const socket = new RecordingSocket()
    dials.push({ socket, listener })
    return socket
  }
  const schedule = (ms: number, action: () => void): (() => void) => {
    const timer = setTimeout(action, ms)
    return () => clearTimeout(timer)
  }
  const drops = new DropLog(Date.now, () => {})
  const host = { network: { book, connect }, now: () => Date.now(), schedule }
  const unauthenticated = new SocketBudget(UNAUTHENTICATED_LIMITS, Date.now)
  const guard = { checkStream: () => undefined }
  const context = { host, drops, guard, unauthenticated, timeoutMs: 300, counters: {} } as unknown as TransportContext
  const exchanges = new StreamExchanges(context, codec, {
    onMessage(from, message) {
      const text = message.tag === SWIM_TAGS.userData ? decodeUtf8((message as UserData).payload) : message.tag
      outcomes.push(`${book.describe(from)} ${text}`)
    },
    onUndeliverable: (to, _message, { reason }) => outcomes.push(`${book.describe(to)} ${reason}`),
    onUnreachable() {},
    onWatch: () => expect.unreachable(),
    onConnection: () => expect.unreachable(),
  })
  const dial = (message: Message): (typeof dials)[number] => {
    exchanges.send(book.intern(IP, 7946), message)
    for (let i = 0; i < 5; i++) book.internText(`10.0.0.${i}`, 1) // puts eviction pressure on the address book
    const last = dials.at(-1) ?? expect.unreachable()
    last.listener.onConnect()
    return last
  }
  return { codec, exchanges, outcomes, drops, dial }
}

type Responder = (listener: SocketListener, bytes: Uint8Array) => void

/** Sends a request to a peer that responds with `response`, and returns the outcome. */
function exchange(request: Message, response: Message, respond: Responder = (to, bytes) => to.onData(bytes)): string {
  const { codec, outcomes, dial } = setUp()
  const { socket, listener } = dial(request)
  respond(listener, codec.encode(response, 'acceptor'))
  vi.advanceTimersByTime(1000)
  listener.onClose()
  expect([outcomes.length, socket.state]).toEqual([1, 'destroyed'])
  expect(outcomes[0]).toMatch(/^127\.0\.0\.1:7946 /)
  return outcomes.join().replace(/^\S+ /, '')
}

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

describe('a stream exchange', () => {
  it('delivers the response to the dialer', () => {
    expect(exchange(PING, { tag: SWIM_TAGS.streamAck, sequence: 7 } as Message)).toBe(`${SWIM_TAGS.streamAck}`)
    expect(exchange(PUSH_PULL, REPLY)).toBe(`${SWIM_TAGS.pushPullReply}`)
    expect(exchange(PUSH_PULL, REFUSAL)).toBe(`${SWIM_TAGS.refusal}`)
  })

  it('fails if the response does not match the request', () => {
    const wrongAck = { tag: SWIM_TAGS.streamAck, sequence: 8 } as Message
    expect(exchange(PING, wrongAck)).toBe('the response is not an ack for the ping')
    expect(exchange(PING, REPLY)).toBe('the response is not an ack for the ping')
    expect(exchange(PING, REFUSAL)).toBe('refused: no key')
    expect(exchange(PUSH_PULL, wrongAck)).toBe('the response is not a member list')
  })

  it('times out if the response is missing or incomplete', () => {
    expect(exchange(PING, REPLY, () => {})).toBe('no response within 300 ms')
    const dribble: Responder = (listener, bytes) => {
      let at = 0
      setInterval(() => listener.onData(bytes.subarray(at, ++at)), 50)
    }
    expect(exchange(PUSH_PULL, REPLY, dribble)).toBe('no complete response within 600 ms')
  })

  it('delivers a one-way message without waiting for a response', () => {
    const { exchanges, outcomes, dial } = setUp()
    const { socket, listener } = dial({ tag: SWIM_TAGS.userData, payload: encodeUtf8('first') } as Message)
    const inbound = new RecordingSocket()
    exchanges.accept(inbound, IP, 5).onData(socket.written[0] as Uint8Array)
    expect([socket.state, inbound.state]).toEqual(['ended', 'ended'])
    listener.onEnd()
    vi.advanceTimersByTime(1000)
    expect(outcomes).toEqual(['127.0.0.1:5 first'])
  })

  it('bounds the memory of all incomplete requests by closing the largest', () => {
    const { codec, exchanges, drops } = setUp()
    const request = codec.encode(
      { tag: SWIM_TAGS.userData, payload: new Uint8Array(19 * 2 ** 20) } as Message,
      'dialer',
    )
    const states = [18, 1, 17, 16]
      .map((megabytes, port) => {
        const socket = new RecordingSocket()
        exchanges.accept(socket, IP, port).onData(request.subarray(0, megabytes * 2 ** 20))
        return socket
      })
      .map(({ state }) => state)
    expect([states, drops.counts]).toEqual([['destroyed', 'open', 'open', 'open'], { ERR_TOO_MANY_CONNECTIONS: 1 }])
  })
})
