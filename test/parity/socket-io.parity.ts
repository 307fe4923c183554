import { createAdapter } from 'hearsay/socket.io'
import { virtualNetwork } from 'hearsay/testing'
import { Server } from 'socket.io'
import { DirectClient, withoutNetwork } from '../support/socket-io-client.ts'
import { chooser } from './choose.ts'
import type { Parity, Step } from './parity.ts'

type Operator = ReturnType<Server['to']>

const NAMESPACES = ['/', '/admin']
const ROOMS = ['a', 'b', '', '7', 7, 'é#*', 'user 1', 'user 2'] as string[]
const VALUES: readonly unknown[] = [
  'Great 😀'.slice(0, 7),
  undefined,
  Number.NaN,
  new Date(5),
  { toJSON: () => 'id-1' },
  new URL('https://example.com'),
  new Map([[1, 2]]),
  { file: Buffer.from([1, 2]), save() {} },
  Buffer.from([1, 2, 3]).subarray(1),
]

/** Each operation gets the sockets that it applies to, a room and a value. */
const OPERATIONS: Record<string, (sockets: Operator, room: string, value: unknown) => unknown> = {
  emit: (sockets, _, value) => sockets.emit('news', value, 1),
  'volatile emit': (sockets, _, value) => sockets.volatile.compress(false).emit('news', value),
  emitWithAck: async (sockets, _, value) => (await sockets.timeout(60_000).emitWithAck('who', value)).toSorted(),
  socketsJoin: (sockets, room) => sockets.socketsJoin([room, 'joined']),
  socketsLeave: (sockets, room) => sockets.socketsLeave(room),
  disconnectSockets: (sockets, room) => (room === 'a' ? sockets.disconnectSockets() : undefined),
  async fetchSockets(sockets) {
    const fetched = await sockets.fetchSockets()
    return fetched.map(({ id, data, rooms }) => JSON.stringify([data, [...rooms].filter((room) => room !== id)])).sort()
  },
  async 'use a fetched socket'(sockets, room, value) {
    const [socket] = (await sockets.fetchSockets()).toSorted((a, b) => a.data.user - b.data.user)
    socket?.join(room)
    socket?.emit('direct', value)
    return socket?.data
  },
}

async function run(seed: number): Promise<Step[]> {
  const choose = chooser(seed)
  const net = virtualNetwork({ seed })
  const nodes = await net.createCluster(3)
  const errors: unknown[] = []
  const options = { key: 'shop', requestsTimeout: 60_000, onError: (error: unknown) => errors.push(error) }
  const sides = [nodes.map((node) => new Server({ adapter: createAdapter(node, options) })), [new Server()]].map(
    (servers) => ({ servers: servers.map(withoutNetwork), clients: [] as DirectClient[] }),
  )
  for (const { servers } of sides) for (const server of servers) server.of('/admin')
  await net.advance(1000)
  const steps: Step[] = []
  for (let user = 0; steps.length < 80; ) {
    const at = choose([0, 1, 2])
    const nsp = choose(NAMESPACES)
    const [name, operate] = choose(Object.entries(OPERATIONS))
    const isConnect = user < 6 || choose([1, 2, 3, 4, 5, 6]) === 1
    const to = choose([[], [choose(ROOMS)], [choose(ROOMS), choose(ROOMS)], ['joined']])
    const except = choose([[], [], [choose(ROOMS)]])
    const room = choose(ROOMS)
    const value = choose(VALUES)
    const results: unknown[] = []
    if (isConnect) user++
    for (const { servers, clients } of sides) {
      const server = servers[at % servers.length] as Server
      const data = { user }
      if (isConnect) {
        server.of(nsp).once('connection', (socket) => {
          socket.data = data
          void socket.join([`user ${data.user}`, room])
          socket.broadcast.emit('joined', data)
        })
        const client = new DirectClient(server, nsp)
        client.acknowledge = () => data.user
        clients.push(client)
        while (client.id === '') await new Promise((resolve) => setImmediate(resolve))
      }
      const result = isConnect || operate(server.of(nsp).to(to).except(except), room, value)
      const settled = await net.settle(Promise.resolve(result))
      await net.advance(50)
      results.push([settled, clients.map(({ events }) => events.splice(0)), errors.splice(0)])
    }
    const operation = `${isConnect ? 'connect' : name} on server ${at} ${JSON.stringify({ nsp, to, except, room })}`
    steps.push({ operation, ours: results[0], original: results[1] })
  }
  await Promise.all(sides.flatMap(({ servers }) => servers).map((server) => server.close()))
  await net.settle(Promise.all(nodes.map((node) => node.close())))
  return steps
}

export const parities: Parity[] = [
  {
    name: 'socket.io 4 on three servers against its in-memory adapter',
    needsRedis: false,
    differences: [
      'The deprecated allSockets() lists only local sockets, as with @socket.io/redis-adapter 8.',
      'Clients can see concurrent events of two servers in different orders, because there is no broker to order them.',
      'A call during which a server exits completes without that server. With Redis, it times out.',
      'connectionStateRecovery is refused. The Redis adapter accepts it, and recovers nothing.',
      'The options parser and publishOnSpecificResponseChannel are refused, because they describe channels of Redis.',
    ],
    run,
  },
]
