import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { createAdapter as createRedisAdapter } from '@socket.io/redis-adapter'
import { Redis } from 'ioredis'
import { Server } from 'socket.io'
import { serveParent } from '../../../bench/support/forked-process.ts'
import { createAdapter } from '../../../packages/hearsay/src/adapters/socket-io/index.ts'
import { createNode, type HearsayNode } from '../../../packages/hearsay/src/index.ts'

/** What connects the servers. */
export type Backend = 'hearsay' | 'hearsay-unencrypted' | 'redis' | 'redis-pipelined'

/** Calls one of the operations with the arguments. */
export interface Command {
  readonly name: keyof Operations
  readonly args: readonly unknown[]
}

/** The commands of a server process. */
export interface Operations {
  /** Returns the port for clients, and the address to pass to the next server. */
  start(name: string, backend: Backend, address?: string): Promise<{ port: number; address: string | undefined }>
  serverCount(): Promise<number>
  emit(to: string[], except: string[], event: string): unknown
  emitValues(kind: 'binary' | 'large' | 'objects' | 'unusual'): unknown
  /** Joins, emits and leaves without waiting in between. */
  visitRooms(user: string, count: number): void
  join(users: string[], room: string): void
  leave(users: string[], room: string): void
  disconnect(user: string): void
  emitWithAck(to: string[]): Promise<unknown[]>
  fetchSockets(rooms: string[]): Promise<string[]>
  askSocket(user: string): Promise<unknown>
  serverSideEmit(note: unknown): unknown
  askServers(event: string, ...args: unknown[]): Promise<unknown[]>
  notes(): unknown[]
  shutDown(): Promise<void>
  /** Returns the CPU time so far, in microseconds. */
  cpu(): number
  /** Broadcasts events of about 100 bytes, at random intervals. Each has the time at which it was emitted. */
  load(from: string, events: number, perSecond: number): Promise<void>
}

const http = createServer()
const io = new Server(http, { maxHttpBufferSize: 2e6 })
const notes: unknown[] = []
let node: HearsayNode | undefined

class Price {
  readonly cents = 250
}

const VALUES = {
  binary: () => [Buffer.from([0, 1, 255]), { nested: [Buffer.from('bytes')] }],
  large: () => ['é'.repeat(500_000), Buffer.alloc(1_000_000, 7)],
  objects: () => [new Date(86_400_000), { toJSON: () => 'converted' }, new Price()],
  unusual: () => [new Map([[1, 2]]), Number.NaN, { missing: undefined }, new URL('https://example.com/'), '\ud800'],
}

const operations: Operations = {
  async start(name, backend, address) {
    if (backend.startsWith('redis')) {
      const publisher = new Redis(`redis://${address}`, { enableAutoPipelining: backend === 'redis-pipelined' })
      io.adapter(createRedisAdapter(publisher, publisher.duplicate()))
    } else {
      const key = backend === 'hearsay' ? new Uint8Array(32).fill(1) : undefined
      node = await createNode({ name, bind: '127.0.0.1:0', key, join: address ?? [] })
      io.adapter(createAdapter(node, { onGap: () => {} }))
    }
    io.on('note', (note) => notes.push(note))
    io.on('ask', (question, ack) => ack(`${name}: ${question}`))
    io.on('ask slowly', (ack) => (name === 'c' ? notes.push('asked') : ack(name)))
    io.on('connection', (socket) => {
      socket.data = { server: name, user: socket.handshake.auth['user'] }
      void socket.join(socket.data.user)
      socket.on('shout', (...args) => socket.broadcast.emit('shouted', ...args))
    })
    await once(http.listen(0, '127.0.0.1'), 'listening')
    return { port: (http.address() as AddressInfo).port, address: address ?? node?.address }
  },
  serverCount: () => io.sockets.adapter.serverCount(),
  emit: (to, except, event) => io.to(to).except(except).emit(event),
  emitValues: (kind) => io.emit(kind, ...VALUES[kind]()),
  visitRooms(user, count) {
    for (let i = 0; i < count; i++) {
      io.in(user).socketsJoin(`room ${i}`)
      io.to(`room ${i}`).emit('visited', i)
      io.in(user).socketsLeave(`room ${i}`)
    }
  },
  join: (users, room) => io.in(users).socketsJoin(room),
  leave: (users, room) => io.in(users).socketsLeave(room),
  disconnect: (user) => io.in(user).disconnectSockets(true),
  emitWithAck: async (to) => (await io.to(to).timeout(30_000).emitWithAck('who')).sort(),
  async fetchSockets(rooms) {
    return (await io.in(rooms).fetchSockets())
      .map(({ id, data, handshake, rooms: joined }) => {
        const names = [...joined].filter((room) => room !== id)
        return `${data.user} on ${data.server} with ${JSON.stringify(handshake.auth)} in ${names.join()}`
      })
      .sort()
  },
  askSocket: async (user) => (await io.in(user).fetchSockets())[0]?.timeout(30_000).emitWithAck('who'),
  serverSideEmit: (note) => io.serverSideEmit('note', note),
  askServers: async (...args) => (await io.serverSideEmitWithAck(...args)).map(String).sort(),
  notes: () => notes,
  async shutDown() {
    await io.close()
    await node?.leave()
  },
  cpu: () => process.cpuUsage().user + process.cpuUsage().system,
  async load(from, events, perSecond) {
    const text = 'x'.repeat(60)
    let dueAt = performance.now()
    for (let i = 0; i < events; i++) {
      dueAt += (2000 * Math.random()) / perSecond
      if (dueAt > performance.now()) await sleep(Math.max(1, dueAt - performance.now()))
      io.emit('tick', { from, at: Number(process.hrtime.bigint()), text })
    }
  },
}

serveParent(async ({ name, args }: Command) => (operations[name] as (...all: readonly unknown[]) => unknown)(...args))
