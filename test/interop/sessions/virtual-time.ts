import { randomInt } from 'hearsay-common'
import { RateLimitStore } from '../../../packages/hearsay/src/adapters/express-rate-limit/index.ts'
import { SessionStore } from '../../../packages/hearsay/src/adapters/express-session/index.ts'
import type { HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { shardedMap } from '../../../packages/hearsay/src/plugins.ts'
import { virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { randomStream } from '../../simulation/whole-node/plan.ts'

const USERS = 40
/** A user's pauses are almost this long, so that a session which ends early is missed. */
const MAX_AGE_MS = 20_000
const IDLE_MS = MAX_AGE_MS - 300
const FORGOTTEN_MS = 100

interface Server {
  readonly node: HearsayNode
  readonly limits: RateLimitStore
  readonly sessions: SessionStore
  running: number
}

/** One client of the limiter, with one request at a time. */
interface Client {
  readonly key: string
  /** When each request was answered. */
  readonly answeredAt: number[]
  isBusy: boolean
}

/**
 * Does what the guide's application does, on three servers: through a rolling deploy, a server that blocks for 3 s while
 * two clients are hostile, and a crash of each server.
 * @returns `slowestMs` is for the requests that leave their session unchanged on the servers that are not blocked.
 *   It leaves out the limiter, which waits for a blocked owner, and the reads that wait for a save of their session.
 */
export async function runInVirtualTime(seed: number): Promise<{ slowestMs: number; problems: Set<string> }> {
  const net = virtualNetwork({ seed, latency: 0.5, trace: 'off', checkInvariants: seed % 3 === 0 })
  const random = randomStream(seed, 'requests')
  const problems = new Set<string>()
  const servers: Server[] = []
  let phase: 'deploy' | 'block' | 'crash' = 'deploy'
  let slowestMs = 0
  let started = 0
  const start = async (): Promise<void> => {
    const join = servers.map(({ node }) => node.address)
    const node = await net.createNode({ name: `n${started++}`, join, plugins: [shardedMap()] })
    const maps = [node.shardedMap('limits'), node.shardedMap('sessions', { maxBytes: 500_000 })] as const
    const server = { node, limits: new RateLimitStore(maps[0]), sessions: new SessionStore(maps[1]), running: 0 }
    server.limits.init({ windowMs: 3_600_000 })
    await net.settle(Promise.all(maps.map((map) => map.ready())))
    servers.push(server)
  }
  /** Runs a request on one of the servers that get traffic. A crashed server's requests never end. */
  const send = (work: (server: Server) => Promise<unknown>): void => {
    const server = servers[randomInt(random, servers.length)] as Server
    server.running++
    work(server)
      .catch((error: unknown) => server.node.isClosed || problems.add(`${phase}: ${String(error)}`))
      .finally(() => server.running--)
      .catch(() => {})
  }
  /** For each session, the number of running saves, and when the latest one has ended. */
  const saves = new Map<string, { running: number; endedAt: number }>()
  const visit = async ({ limits, sessions }: Server, id: string, isChange: boolean): Promise<void> => {
    await limits.increment(id)
    const startedAt = net.now
    const data = await sessions.get(id)
    if (data === null) return void problems.add(`${phase}: ${id} was logged out`)
    const session = sessions.createSession({ sessionID: id } as never, data).touch()
    const save = saves.get(id) ?? { running: 0, endedAt: 0 }
    if (isChange) {
      saves.set(id, save)
      save.running++
      await sessions.set(id, Object.assign(session, { at: net.now }))
      save.running--
      save.endedAt = net.now
    } else await sessions.touch(id, session)
    if (phase === 'block' && save.running === 0 && save.endedAt < startedAt)
      slowestMs = Math.max(slowestMs, net.now - startedAt)
  }
  const clients: Client[] = Array.from({ length: 12 }, (_, i) => ({
    key: `client-${i}`,
    answeredAt: [],
    isBusy: false,
  }))
  const count = async ({ limits }: Server, client: Client): Promise<void> => {
    client.isBusy = true
    const { totalHits } = await limits.increment(client.key)
    client.isBusy = false
    const expected = client.answeredAt.push(net.now)
    if (phase !== 'crash' && totalHits !== expected)
      problems.add(`${phase}: request ${expected} got the count ${totalHits}`)
  }
  let isCounting = true
  /** Lets the counts come to rest, and checks that only those of the last moments before a crash are missing. */
  const checkCounts = async (crashedAt = Infinity): Promise<void> => {
    isCounting = false
    await net.advance(3000)
    for (const client of clients) {
      const { key, answeredAt } = client
      const total = (await net.settle((servers[0] as Server).limits.get(key)))?.totalHits ?? 0
      // A request that the owner has answered just before its crash takes a moment to arrive.
      const recent = answeredAt.filter((at) => at > crashedAt - FORGOTTEN_MS && at < crashedAt + 2).length
      if (total < answeredAt.length - recent || total > answeredAt.length + Number(client.isBusy))
        problems.add(`${phase}: ${answeredAt.length} requests, ${recent} of them recent, have the count ${total}`)
      Object.assign(client, { answeredAt: Array(total).fill(0), isBusy: false })
    }
    isCounting = true
  }
  const logIn = (server: Server, id: string): Promise<void> =>
    server.sessions.set(id, { cookie: { originalMaxAge: MAX_AGE_MS } })

  for (let i = 0; i < 3; i++) await start()
  const ids = Array.from({ length: USERS }, (_, i) => `user-${i}`)
  const loggedOut: string[] = []
  await net.settle(Promise.all([...ids, 'idle'].map((id) => logIn(servers[0] as Server, id))))
  net.setInterval(
    () => send((server) => visit(server, ids[randomInt(random, USERS)] as string, randomInt(random, 10) === 0)),
    17,
  )
  net.setInterval(() => phase !== 'crash' && send((server) => visit(server, 'idle', false)), IDLE_MS)
  net.setInterval(() => {
    const client = clients[randomInt(random, clients.length)] as Client
    if (isCounting && !client.isBusy) send((server) => count(server, client))
  }, 5)
  const stopLogouts = net.setInterval(() => {
    const id = `visitor-${net.now}`
    send(async (server) => {
      await logIn(server, id)
      await server.sessions.destroy(id)
      loggedOut.push(id)
    })
  }, 211)

  for (let i = 0; i < 3; i++) {
    await start()
    const old = servers.shift() as Server
    await net.until(() => old.running === 0)
    if ((await net.settle(old.node.leave())).unconfirmed.length > 0) problems.add('a leave has lost something')
    await net.advance(randomInt(random, 500))
  }
  await checkCounts()

  phase = 'block'
  stopLogouts()
  let passed = 0
  const stopAttacks = net.setInterval(() => {
    for (let i = 0; i < 20; i++)
      send(async ({ limits }) => (await limits.increment('flood')).totalHits <= 100 && passed++)
    send(
      ({ sessions }) =>
        new Promise((resolve) => sessions.set(`anonymous-${random()}`, { url: 'x'.repeat(3000) }, resolve)),
    )
  }, 10)
  await net.advance(500 + randomInt(random, 3000))
  const blocked = servers.splice(randomInt(random, 3), 1)[0] as Server
  await net.until(() => blocked.running === 0, 10_000, 0.1)
  net.block(blocked.node, 3000)
  for (let i = 0; i < 100; i++) send((server) => visit(server, 'user-0', false))
  await net.advance(3100)
  servers.push(blocked)
  stopAttacks()
  if (passed !== 100) problems.add(`${passed} requests of a flood passed a limit of 100`)
  await checkCounts()

  phase = 'crash'
  for (let i = 0; i < 3; i++) {
    await net.advance(200 + randomInt(random, 200))
    const crashedAt = net.now
    net.crash((servers.shift() as Server).node)
    await net.advance(randomInt(random, 2) * 4000 + 300) // the successor starts before the verdict, or after it
    await start()
    await checkCounts(crashedAt)
  }
  const { sessions } = servers[0] as Server
  for (const id of loggedOut) if ((await net.settle(sessions.get(id))) !== null) problems.add('a logout was undone')
  if (loggedOut.length === 0) problems.add('no logout has run')
  return { slowestMs, problems }
}
