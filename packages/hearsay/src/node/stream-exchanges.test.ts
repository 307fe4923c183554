import { createServer, type Server, type Socket } from 'node:net'
import { afterEach, describe, expect, it } from 'vitest'
import { freePort } from '../../../../test/support/free-ports.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { StreamCodec } from '../codec/index.ts'
import { AddressBook } from '../core/address-book.ts'
import type { PeerId } from '../core/env.ts'
import type { Message } from '../core/message.ts'
import { SWIM_TAGS } from '../core/tags.ts'
import type { UserData } from '../protocols/membership/swim/messages.ts'
import { StreamExchanges } from './stream-exchanges.ts'

const PING = { tag: SWIM_TAGS.streamPing, sequence: 7, node: 'b' } as Message
const PUSH_PULL = { tag: SWIM_TAGS.pushPull, join: true, members: [], state: undefined } as Message
const REPLY = { ...PUSH_PULL, tag: SWIM_TAGS.pushPullReply } as Message
const REFUSAL = { tag: SWIM_TAGS.refusal, reason: 'no key' } as Message

const servers: Server[] = []
const open: StreamExchanges[] = []

type Responder = (socket: Socket, bytes: Uint8Array) => void

/** Sends a request to a peer that always responds with `response`, and returns the outcome. */
async function exchange(
  request: Message,
  response: Message,
  respond: Responder = (socket, bytes) => socket.end(bytes),
  timeoutMs = 5000,
): Promise<string> {
  const book = new AddressBook(1)
  const codec = new StreamCodec({ book, bindPort: () => 1 })
  const server = createServer((socket) => {
    socket.on('error', () => {})
    socket.once('data', () => respond(socket, codec.encode(response, 'acceptor')))
  })
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const outcomes: string[] = []
  const exchanges = new StreamExchanges({
    book,
    codec,
    timeoutMs,
    listener: {
      onStreamMessage: (from, message) => outcomes.push(`${book.describe(from)} ${message.tag}`),
      onUndeliverable: (to, _message, reason) => outcomes.push(`${book.describe(to)} ${reason}`),
      onBadStream: () => {},
      onPersistentConnection: () => {},
    },
  })
  open.push(exchanges)
  const { port } = server.address() as { port: number }
  const peer = book.internText('127.0.0.1', port) as PeerId
  exchanges.send(peer, request)
  for (let i = 0; i < 5; i++) book.internText(`10.0.0.${i}`, 1) // puts eviction pressure on the address book
  await waitUntil('the exchange finishes', () => outcomes.length > 0)
  expect(outcomes).toHaveLength(1)
  const [address, ...rest] = (outcomes[0] as string).split(' ')
  expect(address).toBe(`127.0.0.1:${port}`)
  return rest.join(' ')
}

afterEach(async () => {
  await Promise.all(open.splice(0).map((exchanges) => exchanges.close()))
  for (const server of servers.splice(0)) server.close()
})

describe('one-way stream messages', () => {
  it('arrive without waiting for a response', async () => {
    const book = new AddressBook()
    const codec = new StreamCodec({ book, bindPort: () => 1, dialect: 'memberlist' })
    const outcomes: string[] = []
    const exchanges = (): StreamExchanges => {
      const one = new StreamExchanges({
        ...{ book, codec, timeoutMs: 300 },
        listener: {
          onStreamMessage: (_from, message) => outcomes.push(Buffer.from((message as UserData).payload).toString()),
          onUndeliverable: (_to, _message, reason) => outcomes.push(reason),
          onBadStream: ({ message }) => outcomes.push(message),
          onPersistentConnection: () => {},
        },
      })
      open.push(one)
      return one
    }
    const port = await freePort()
    await exchanges().listen('127.0.0.1', port)
    const sender = exchanges()
    const peer = book.internText('127.0.0.1', port) as PeerId
    const send = (text: string): void =>
      sender.send(peer, { tag: SWIM_TAGS.userData, payload: Buffer.from(text) } as Message)
    send('first')
    await waitUntil('the first message arrives', () => outcomes.length > 0)
    send('second')
    await waitUntil('both messages arrive', () => outcomes.length > 1)
    await sender.close()
    expect(outcomes).toEqual(['first', 'second'])
  })
})

describe('a stream exchange', () => {
  it('delivers the response to the dialer', async () => {
    expect(await exchange(PING, { tag: SWIM_TAGS.streamAck, sequence: 7 } as Message)).toBe(`${SWIM_TAGS.streamAck}`)
    expect(await exchange(PUSH_PULL, REPLY)).toBe(`${SWIM_TAGS.pushPullReply}`)
    expect(await exchange(PUSH_PULL, REFUSAL)).toBe(`${SWIM_TAGS.refusal}`)
  })

  it('fails if the response does not match the request', async () => {
    expect(await exchange(PING, { tag: SWIM_TAGS.streamAck, sequence: 8 } as Message)).toBe(
      'the response is not an ack for the ping',
    )
    expect(await exchange(PING, REPLY)).toBe('the response is not an ack for the ping')
    expect(await exchange(PING, REFUSAL)).toBe('refused: no key')
    expect(await exchange(PUSH_PULL, { tag: SWIM_TAGS.streamAck, sequence: 7 } as Message)).toBe(
      'the response is not a member list',
    )
  })

  it('times out if the response is missing or incomplete', async () => {
    expect(await exchange(PING, REPLY, () => {}, 300)).toBe('no response within 300 ms')
    const dribble: Responder = (socket, bytes) => {
      let at = 0
      const timer = setInterval(() => socket.write(bytes.subarray(at, ++at)), 50)
      socket.once('close', () => clearInterval(timer))
    }
    expect(await exchange(PUSH_PULL, REPLY, dribble, 300)).toBe('no complete response within 600 ms')
  })
})
