import { connect, createServer, type Server, type Socket } from 'node:net'
import { afterEach, expect, it } from 'vitest'
import type { Message } from '../core/message.ts'
import { WriteBatcher } from './write-batcher.ts'
import { PacketConnection } from './packet-connection.ts'
import type { Outgoing } from './group-into-packets.ts'

let server: Server
afterEach(() => server.close())

/** The test encoder produces as many bytes as the tag. */
const MESSAGE: Message = { tag: 8000 }

/** Returns both ends of a connection and the packets that either receives. */
async function connectedPair(): Promise<{ dialer: PacketConnection; acceptor: PacketConnection; received: Buffer[] }> {
  const received: Buffer[] = []
  const batcher = new WriteBatcher(({ tag }: Message) => Buffer.alloc(tag, 7))
  const listener = {
    onHello: () => {},
    onMalformed: () => {},
    onClose: () => {},
    pack: (_connection: PacketConnection, outgoing: readonly Outgoing[]) => batcher.of(outgoing).bytes,
    onPacket: (_connection: PacketConnection, bytes: Uint8Array) => received.push(Buffer.from(bytes)),
  }
  const accepted = new Promise<Socket>((resolve) => (server = createServer(resolve)))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const socket = connect({ host: '127.0.0.1', port: (server.address() as { port: number }).port })
  const dialer = new PacketConnection(socket, true, listener)
  const acceptor = new PacketConnection(await accepted, false, listener)
  dialer.sendHello(1)
  return { dialer, acceptor, received }
}

it('delivers messages and large packets in order, and reports when it has drained', async () => {
  const { dialer, acceptor, received } = await connectedPair()
  const large = [70_000, 131_072].map((length, i) => Buffer.alloc(length, i))
  for (const packet of large) {
    dialer.send({ message: MESSAGE, bytes: 8000 })
    dialer.sendLarge(packet)
  }
  await new Promise<void>((resolve) => dialer.onceDrained(resolve))
  for (let i = 0; i < 40; i++) dialer.send({ message: MESSAGE, bytes: 8000 }) // more than the socket buffers
  await new Promise<void>((resolve) => dialer.onceDrained(resolve))
  expect(dialer.bufferedBytes).toBe(0)
  await expect.poll(() => received.length).toBe(44)
  expect(received.slice(0, 5).map(({ length }) => length)).toEqual([8000, 70_000, 8000, 131_072, 8000])
  expect([received[1]?.equals(large[0] as Buffer), received[3]?.equals(large[1] as Buffer)]).toEqual([true, true])
  dialer.close()
  await new Promise<void>((resolve) => dialer.onceDrained(resolve))
  acceptor.close()
})

it('reports the drain to a caller that subscribes after the last write', async () => {
  const { dialer, acceptor, received } = await connectedPair()
  let sent = 0
  while (dialer.bufferedBytes < 500_000 && dialer.sendLarge(Buffer.alloc(100_000))) sent++
  expect(dialer.bufferedBytes).toBeGreaterThan(0)
  await new Promise<void>((resolve) => dialer.onceDrained(resolve))
  expect(dialer.bufferedBytes).toBe(0)
  await expect.poll(() => received.length).toBe(sent)
  for (const connection of [dialer, acceptor]) connection.close()
})
