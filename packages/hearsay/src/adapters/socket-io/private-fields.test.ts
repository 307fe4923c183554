import { Server } from 'socket.io'
import { expect, it, onTestFinished, vi } from 'vitest'
import { DirectClient, withoutNetwork } from '../../../../../test/support/socket-io-client.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { lifecycleOf } from '../../node/leave.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { createAdapter } from './index.ts'

/** Starts two servers. The second one has a client in the namespace `/chat`. */
async function start() {
  const net = virtualNetwork()
  const nodes = await net.createCluster(2)
  const servers = nodes.map((node) => withoutNetwork(new Server({ adapter: createAdapter(node) })))
  const [a, b] = servers.map((io) => io.of('/chat'))
  const client = new DirectClient(b!.server, '/chat')
  await waitUntil('the client has connected', () => client.id !== '')
  await net.advance(1000)
  return { net, node: nodes[1]!, a: a!, b: b!, client, socket: b!.sockets.get(client.id)! }
}

/** Returns the adapter for a namespace whose server seems to lack a field. */
async function adapterWithout(field: string) {
  const io = new Server()
  const server = Object.create(io, { [field]: { value: undefined } })
  return createAdapter(await virtualNetwork().createNode())(Object.assign(io.sockets, { server }))
}

it("passes another server's event to the clients without encoding it again", async () => {
  const { net, a, b, client } = await start()
  const encode = vi.spyOn(b.server.encoder, 'encode')
  a.emit('news', 1)
  await net.advance(100)
  expect(client.events).toEqual([['news', 1]])
  expect(encode).not.toHaveBeenCalled()
})

it('delivers an event if the base adapter ignores the field `encoder`', async () => {
  const { net, a, b, client } = await start()
  Reflect.set(b.adapter, 'encoder', b.server.encoder)
  a.emit('news', 1)
  await net.advance(100)
  expect(client.events).toEqual([['news', 1]])
})

it("decodes a server-side event with the server's parser, and emits it only to the listeners", async () => {
  const { net, a, b, client } = await start()
  b.on('double', (value: number, respond: (result: number) => void) => respond(2 * value))
  expect(await net.settle(a.serverSideEmitWithAck('double', 21))).toEqual([42])
  expect(client.events).toEqual([])
})

it.each(['encoder', '_parser'])('refuses a server without `%s`', async (field) => {
  await expect(adapterWithout(field)).rejects.toMatchObject({
    code: 'ERR_UNSUPPORTED',
    message: expect.stringContaining('upgrade hearsay'),
  })
})

it('finds the option connectionStateRecovery in `_opts`, and accepts a server without that field', async () => {
  const adapter = createAdapter(await virtualNetwork().createNode())
  expect(() => new Server({ adapter, connectionStateRecovery: {} })).toThrow('connectionStateRecovery')
  await expect(adapterWithout('_opts')).resolves.toBeDefined()
})

it.each([true, false])('stops waiting for an acknowledgement after its timeout (has `acks`: %s)', async (hasField) => {
  const { net, a, socket } = await start()
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const acks = socket['acks'] as Map<number, unknown>
  const outcome = a
    .timeout(100)
    .emitWithAck('question')
    .catch(() => 'timeout')
  await net.advance(50)
  expect(acks.size).toBe(1)
  if (!hasField) Reflect.deleteProperty(socket, 'acks')
  vi.advanceTimersByTime(10_000)
  await net.advance(10_000)
  expect([await outcome, acks.size]).toEqual(['timeout', hasField ? 0 : 1])
})

it.each([
  [true, 'server shutting down'],
  [false, 'transport close'],
])('disconnects a client only after its acknowledgement (has `_onclose`: %s)', async (hasField, reason) => {
  const { node, socket } = await start()
  const steps: string[] = []
  socket.on('disconnect', (why) => steps.push(why))
  socket.on('order', async (ack: () => void) => {
    await new Promise((resolve) => setImmediate(resolve))
    ack()
  })
  if (!hasField) {
    // socket.io itself still needs the method when the connection closes.
    Object.defineProperty(socket, '_onclose', { value: undefined, configurable: true })
    socket.conn.prependListener('close', () => Reflect.deleteProperty(socket, '_onclose'))
  }
  for (const listener of socket.rawListeners('order')) listener(() => steps.push('ack'))
  for (const close of lifecycleOf(node).withServers.values()) await close(new AbortController().signal)
  expect(steps).toEqual(['ack', reason])
})
