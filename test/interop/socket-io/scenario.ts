import { createHash } from 'node:crypto'
import { inspect } from 'node:util'
import { waitUntil } from '../../support/wait-until.ts'
import { type Deployment, SERVERS } from './deployment.ts'

/** The scenario's observations, by step. */
export interface Observations {
  /** Must be the same with every adapter. */
  readonly common: Record<string, unknown>
  /** Where the Redis adapter is known to do worse. */
  readonly beyondRedis: Record<string, unknown>
}

/** Uses every cluster-wide feature of socket.io. The user `b2` is the second client of server `b`. */
export async function runScenario(deployment: Deployment, rooms: number): Promise<Observations> {
  const call: Deployment['call'] = (...args) => deployment.call(...args)
  const common: Record<string, unknown> = {}
  const beyondRedis: Record<string, unknown> = {}
  const inboxes = new Map<string, string[]>()
  const connect = async (server: (typeof SERVERS)[number], user: string, transport?: 'polling') => {
    const client = await deployment.connect(server, user, transport)
    inboxes.set(user, [])
    client.on('who', (ack) => ack({ user }))
    client.on('disconnect', () => inboxes.delete(user))
    return client.onAny((...event) => void (event[0] === 'who' || inboxes.get(user)?.push(describe(event))))
  }
  /** Returns what each client has received from a server since the last call. A marker shows that nothing else follows. */
  const received = async (from: (typeof SERVERS)[number]): Promise<Record<string, string[]>> => {
    await call(from, 'emit', [], [], 'marker')
    await waitUntil('the marker arrives', () => [...inboxes.values()].every((inbox) => inbox.includes("'marker'")))
    return Object.fromEntries([...inboxes].map(([user, inbox]) => [user, inbox.splice(0).slice(0, -1)]))
  }
  const users = (acks: unknown[]): string[] => acks.map((ack) => (ack as { user: string }).user).sort()

  const a1 = await connect('a', 'a1')
  await connect('b', 'b1')
  await connect('b', 'b2', 'polling')
  await connect('c', 'c1')

  await call('a', 'join', ['a1', 'b2', 'c1'], 'room')
  await call('a', 'leave', ['c1'], 'room')
  common['fetchSockets'] = await call('a', 'fetchSockets', [])
  common['fetchSockets in a room'] = await call('c', 'fetchSockets', ['room'])
  await call('c', 'emit', ['room', 'b2'], [], 'to the room')
  await call('c', 'emit', [], ['room'], 'to the others')
  common['rooms'] = await received('c')

  common['acknowledgements'] = users(await call('b', 'emitWithAck', []))
  common['acknowledgements of a room'] = users(await call('c', 'emitWithAck', ['room']))
  common['acknowledgement of a remote socket'] = await call('a', 'askSocket', 'c1')

  await call('a', 'serverSideEmit', { list: [1, 'two'], at: 3 })
  common['serverSideEmitWithAck'] = await call('a', 'askServers', 'ask', 'why')
  common['serverSideEmit'] = await Promise.all(SERVERS.map((name) => call(name, 'notes')))

  for (const kind of ['binary', 'large', 'objects', 'unusual'] as const) {
    await call('a', 'emitValues', kind)
    ;(kind === 'unusual' ? beyondRedis : common)[`${kind} values`] = await received('a')
  }
  a1.emit('shout', Buffer.alloc(1_000_000, 1))
  await waitUntil('the large event is relayed', () => inboxes.get('c1')?.length === 1)
  common['a large event from a client'] = await received('a')

  await call('a', 'visitRooms', 'c1', rooms)
  common['socketsJoin, then emit'] = await received('a')

  await call('a', 'disconnect', 'b2')
  await waitUntil('b2 is disconnected', () => !inboxes.has('b2'))
  common['disconnectSockets'] = await call('c', 'fetchSockets', [])

  const pending = call('a', 'askServers', 'ask slowly').catch(() => 'rejected')
  await waitUntil('c has been asked', async () => (await call('c', 'notes')).includes('asked'))
  await deployment.kill('c')
  beyondRedis['a call during a kill'] = await pending
  await waitUntil('c1 is disconnected', () => !inboxes.has('c1'))
  await connect('b', 'c1')
  common['fetchSockets after a kill'] = await call('a', 'fetchSockets', [])
  common['acknowledgements after a kill'] = users(await call('a', 'emitWithAck', []))
  await call('b', 'emit', [], [], 'after a kill')
  common['events after a kill'] = await received('b')

  await call('b', 'shutDown')
  common['fetchSockets after a shutdown'] = await call('a', 'fetchSockets', [])
  return { common, beyondRedis }
}

/** Large values are replaced by their length and hash. */
function describe(event: unknown[]): string {
  const describeValue = (value: unknown): string =>
    (typeof value === 'string' || Buffer.isBuffer(value)) && value.length > 100
      ? `${typeof value} of ${value.length}: ${createHash('sha256').update(value).digest('hex').slice(0, 8)}`
      : inspect(value, { depth: null, breakLength: Infinity })
  return event.map(describeValue).join(' ')
}
