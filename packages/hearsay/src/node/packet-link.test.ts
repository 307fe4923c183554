import { connect, createServer, type Server, type Socket } from 'node:net'
import { afterEach, expect, it } from 'vitest'
import type { Message } from '../core/message.ts'
import { Bursts } from './bursts.ts'
import { PacketLink } from './packet-link.ts'
import type { Outgoing } from './share-packets.ts'

let server: Server
afterEach(() => server.close())

/** As many bytes as its tag says. */
const MESSAGE: Message = { tag: 8000 }

/** Both ends of a link, and what has come at either. */
async function linked(): Promise<{ dialler: PacketLink; acceptor: PacketLink; received: Buffer[] }> {
  const received: Buffer[] = []
  const bursts = new Bursts(({ tag }: Message) => Buffer.alloc(tag, 7))
  const listener = {
    onHello: () => {},
    onBad: () => {},
    onClose: () => {},
    pack: (_link: PacketLink, outgoing: readonly Outgoing[]) => bursts.of(outgoing).bytes,
    onPacket: (_link: PacketLink, bytes: Uint8Array) => received.push(Buffer.from(bytes)),
  }
  const accepted = new Promise<Socket>((resolve) => (server = createServer(resolve)))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const socket = connect({ host: '127.0.0.1', port: (server.address() as { port: number }).port })
  const dialler = new PacketLink(socket, true, listener)
  const acceptor = new PacketLink(await accepted, false, listener)
  dialler.greet(1)
  return { dialler, acceptor, received }
}

it('a link brings messages and large packets in their order, and tells when all have left, at once or not', async () => {
  const { dialler, acceptor, received } = await linked()
  const large = [70_000, 131_072].map((length, i) => Buffer.alloc(length, i))
  for (const packet of large) {
    dialler.send({ message: MESSAGE, bytes: 8000 })
    dialler.sendLarge(packet)
  }
  await new Promise<void>((resolve) => dialler.onceDrained(resolve))
  for (let i = 0; i < 40; i++) dialler.send({ message: MESSAGE, bytes: 8000 }) // more than a socket may hold
  await new Promise<void>((resolve) => dialler.onceDrained(resolve))
  expect(dialler.waitingBytes).toBe(0)
  await expect.poll(() => received.length).toBe(44)
  expect(received.slice(0, 5).map(({ length }) => length)).toEqual([8000, 70_000, 8000, 131_072, 8000])
  expect([received[1]?.equals(large[0] as Buffer), received[3]?.equals(large[1] as Buffer)]).toEqual([true, true])
  dialler.close()
  await new Promise<void>((resolve) => dialler.onceDrained(resolve))
  acceptor.close()
})

it('a link tells when all has left to one who asks only after the last was written', async () => {
  const { dialler, acceptor, received } = await linked()
  let sent = 0
  while (dialler.waitingBytes < 500_000 && dialler.sendLarge(Buffer.alloc(100_000))) sent++
  expect(dialler.waitingBytes).toBeGreaterThan(0)
  await new Promise<void>((resolve) => dialler.onceDrained(resolve))
  expect(dialler.waitingBytes).toBe(0)
  await expect.poll(() => received.length).toBe(sent)
  for (const link of [dialler, acceptor]) link.close()
})
