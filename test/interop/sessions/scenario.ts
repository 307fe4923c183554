import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { PeerServer } from '../../support/peer-server.ts'
import { builtScript } from '../../support/project.ts'
import { tracked } from '../../support/tracked-child.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Started } from './server-process.ts'

/** The clients' observations. */
export interface Observations {
  requests: number
  logouts: number
  readonly problems: string[]
  /** The longest that a request to a living process took. */
  slowestMs: number
  /** The sessions that the anonymous client has created. */
  anonymous: number
  /** The users who were logged out while it has sent no cookie back, and the active and idle ones while it has. */
  readonly evicted: { byFlood: number; active: number; idle: number }
}

interface Server extends Started {
  readonly child: ChildProcess
  /** Its requests in flight. */
  running: number
  isKilled: boolean
}

/** The result of a request whose server was killed, so that it may have taken effect or not. */
const UNKNOWN = Symbol('unknown')
const USERS = 50
const FLOOD = 2000
/** The anonymous client's sessions need several times the memory that a map gets. Every second one is small. */
const ANONYMOUS = { count: 4000, bytes: 96_000 }
/** The heap that Node.js chooses in a container with 512 MB, and the memory that the maps share there. */
const CONTAINER = { flags: ['--max-old-space-size=256', '--max-semi-space-size=1'], mapBytes: '52mb' }
const ACTIVE_USERS = 5
/** The limit of 100 ms is checked in virtual time. This one only tells a late backup from none. */
const FORGOTTEN_MS = 2000

/**
 * Runs three servers under load. Each round replaces each server gracefully, and then kills each in turn. Then come the
 * hostile clients, and a server that blocks.
 */
export async function runScenario(backend: 'hearsay' | 'redis', rounds: number): Promise<Observations> {
  const limit = ['--maxmemory', CONTAINER.mapBytes, '--maxmemory-policy', 'volatile-lru']
  await using redis = backend === 'redis' ? await PeerServer.start('redis-server', limit) : undefined
  const evicted = { byFlood: 0, active: 0, idle: 0 }
  const seen: Observations = { requests: 0, logouts: 0, problems: [], slowestMs: 0, anonymous: 0, evicted }
  const children: ChildProcess[] = []
  const servers: Server[] = []
  const kills: number[] = []
  let isDeploying = false
  const start = async (): Promise<void> => {
    const address = redis?.address ?? servers.map((server) => server.address).join()
    const child = tracked(
      fork(builtScript('test/interop/sessions/server-process.js'), [backend, address], {
        silent: true,
        execArgv: CONTAINER.flags,
      }),
    )
    children.push(child)
    const [started] = (await once(child, 'message', { signal: AbortSignal.timeout(60_000) })) as [Started]
    servers.push({ ...started, child, running: 0, isKilled: false })
  }
  const get = async (path: string, user: { cookie?: string | undefined } = {}): Promise<unknown> => {
    const server = servers[seen.requests++ % servers.length] as Server
    const startedAt = performance.now()
    server.running++
    try {
      const response = await fetch(`http://127.0.0.1:${server.port}${path}`, { headers: { cookie: user.cookie ?? '' } })
      const body = await response.text()
      if (response.status === 429) return 'limited'
      if (!response.ok) throw new Error(`${response.status} ${body.slice(0, 400)}`)
      user.cookie ??= response.headers.get('set-cookie')?.split(';')[0]
      seen.slowestMs = Math.max(seen.slowestMs, performance.now() - startedAt)
      return JSON.parse(body)
    } catch (error) {
      if (!server.isKilled) seen.problems.push(`${path} failed on a living process: ${String(error)}`)
      return UNKNOWN
    } finally {
      server.running--
    }
  }
  const expectUser = async (user: object, expected: string | null, problem: string): Promise<void> => {
    const actual = await get('/me', user)
    if (actual !== UNKNOWN && actual !== expected) seen.problems.push(problem)
  }
  const loggedIn = Array.from({ length: USERS }, () => ({}))
  const loggedOut: object[] = []
  const stayLoggedIn = (i: number): Promise<void> =>
    expectUser(loggedIn[i % USERS] as object, 'asha', 'a user was logged out')
  const logOut = async (i: number): Promise<void> => {
    const user = {}
    if ((await get('/login', user)) === UNKNOWN) return
    const [, result] = await Promise.all([get(`/me?ms=${i % 10}`, user), get('/logout', user)])
    if (result === UNKNOWN) return
    seen.logouts = loggedOut.push(user)
    await expectUser(user, null, 'a logout was undone')
  }
  /** Counts for one client. A kill may forget its latest requests, or leave one of them uncertain. */
  const counter = (client: string): (() => Promise<void>) => {
    let answers: { readonly sentAt: number; readonly at: number; readonly count: number }[] = []
    let uncertain = 0
    return async () => {
      const sentAt = performance.now()
      const count = await get(`/count?client=${client}`)
      if (typeof count !== 'number') return void uncertain++
      const last = answers.at(-1)?.count ?? 0
      // Only the first answer after a kill may be lower. It waits for the failover, so the next kill may precede it.
      const killedAt = kills.find((at) => at > (answers.at(-1)?.sentAt ?? 0)) ?? Infinity
      const lowest = answers.findLast(({ at }) => at < killedAt - FORGOTTEN_MS)?.count ?? 0
      if (count <= lowest || count > last + 1 + uncertain) {
        const when = killedAt === Infinity ? 'without' : `${Math.round(performance.now() - killedAt)} ms after`
        seen.problems.push(`a count went from ${last} to ${count} ${when} a kill`)
      }
      uncertain -= Math.max(0, count - last - 1)
      answers = [...answers.filter((answer) => answer.count < count), { sentAt, at: performance.now(), count }]
    }
  }
  /** A deploy forgets no count, so each request must get the next number. */
  const deploy = async (client: string, replaceServers: () => Promise<void>): Promise<void> => {
    let sent = 0
    const count = async (): Promise<void> => {
      for (; ; await sleep(10)) {
        if (!isDeploying) return
        const shown = await get(`/usual?client=${client}`)
        if (shown !== ++sent) seen.problems.push(`${sent} requests were counted as ${String(shown)}`)
      }
    }
    isDeploying = true
    await Promise.all([count(), replaceServers().finally(() => (isDeploying = false))])
    await waitUntil(`a deploy has kept all ${sent} counts`, async () => (await get(`/total?client=${client}`)) === sent)
  }
  const replace = async (isKill: boolean): Promise<void> => {
    for (let i = 0; i < 3; i++) {
      if (!isKill) await start()
      const server = servers.shift() as Server
      if (!isKill) while (server.running > 0) await sleep(5) // as a load balancer drains it
      server.isKilled = isKill
      if (isKill) kills.push(performance.now())
      server.child.kill(isKill ? 'SIGKILL' : 'SIGTERM')
      const [code] = (await once(server.child, 'exit')) as [number | null]
      if (isKill) await start()
      else if (code !== 0) seen.problems.push(`a graceful stop exited with ${code}`)
    }
  }
  const inParallel = async (width: number, count: number, action: () => Promise<unknown>): Promise<unknown[]> => {
    const results: unknown[] = []
    let started = 0
    const work = async (): Promise<void> => {
      while (started++ < count) results.push(await action())
    }
    await Promise.all(Array.from({ length: width }, work))
    return results
  }
  const attack = async (): Promise<void> => {
    const passed = (await inParallel(100, FLOOD, () => get('/limited?client=flood'))).filter((one) => one !== 'limited')
    if (passed.length !== 100) seen.problems.push(`${passed.length} requests passed a limit of 100`)
    await inParallel(100, 300, () => stayLoggedIn(0))
    await get('/block')
  }
  const countLoggedOut = async (users: readonly object[]): Promise<number> =>
    (await Promise.all(users.map((user) => get('/me', user)))).filter((name) => name !== 'asha').length
  /** Creates anonymous sessions. After every twenty, another user logs in, and `meanwhile` runs. */
  const fill = async (returnsCookies: boolean, meanwhile: (user: object) => Promise<void>): Promise<void> => {
    const remember = async (bytes: number, user: object): Promise<void> => {
      const code = await get(`/remember?bytes=${bytes}`, user)
      if (code !== null) seen.problems.push(`a session could not be saved: ${JSON.stringify(code)}`)
    }
    await inParallel(20, ANONYMOUS.count, async () => {
      const [client, user, i] = [{}, {}, seen.anonymous++]
      await remember((i % 2) * ANONYMOUS.bytes, client)
      if (returnsCookies) await get('/me', client)
      if (i % 20 === 0) await get('/login', user).then(() => remember(i % 500, user).then(() => meanwhile(user)))
    })
  }
  const stop = new AbortController()
  const repeat = async (action: (i: number) => Promise<void>): Promise<void> => {
    for (let i = 0; !stop.signal.aborted; i++) await action(i).then(() => sleep(10))
  }
  try {
    for (let i = 0; i < 3; i++) await start()
    for (const user of loggedIn) await get('/login', user)
    const load = Promise.all(
      [stayLoggedIn, stayLoggedIn, logOut, logOut, ...'abcdef'.split('').map(counter)].map(repeat),
    )
    for (let round = 0; round < rounds; round++) {
      await deploy(`round-${round}`, () => replace(false))
      await replace(true)
    }
    await attack()
    stop.abort()
    await load
    for (let i = 0; i < USERS; i++) await stayLoggedIn(i)
    await fill(false, async (user) => void loggedIn.push(user))
    evicted.byFlood = await countLoggedOut(loggedIn)
    const active = loggedIn.splice(-ACTIVE_USERS)
    await get(`/remember?bytes=${ANONYMOUS.bytes}`, loggedIn[0]) // a map evicts oversized sessions long before small ones
    await sleep(1100) // Redis measures idleness in seconds
    await fill(true, (user) => countLoggedOut([user, ...active]).then((count) => void (evicted.active += count)))
    evicted.idle = await countLoggedOut(loggedIn)
    if (servers.some(({ child }) => (child.exitCode ?? child.signalCode) !== null))
      seen.problems.push('a server has died')
    for (const user of loggedOut) await expectUser(user, null, 'a logout was undone later')
    return seen
  } finally {
    stop.abort()
    for (const child of children) child.kill('SIGKILL')
  }
}
