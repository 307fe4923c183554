import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { PeerServer } from '../../support/peer-server.ts'
import { builtScript } from '../../support/project.ts'
import { tracked } from '../../support/tracked-child.ts'
import type { Started } from './server-process.ts'

/** What the clients have seen. */
export interface Observations {
  requests: number
  logouts: number
  readonly problems: string[]
  /** The longest that a request to a living process took. */
  slowestMs: number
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

/** Runs three servers under load. Each round replaces each server gracefully, and then kills each in turn. */
export async function runScenario(backend: 'hearsay' | 'redis', rounds: number): Promise<Observations> {
  await using redis = backend === 'redis' ? await PeerServer.start('redis-server') : undefined
  const seen: Observations = { requests: 0, logouts: 0, problems: [], slowestMs: 0 }
  const children: ChildProcess[] = []
  const servers: Server[] = []
  const start = async (): Promise<void> => {
    const address = redis?.address ?? servers.map((server) => server.address).join()
    const child = tracked(
      fork(builtScript('test/interop/sessions/server-process.js'), [backend, address], { silent: true }),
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
  /** Counts for one client, whose only uncertain requests are those to a killed server. */
  const counter = (client: string): (() => Promise<void>) => {
    let last = 0
    let uncertain = 0
    return async () => {
      const count = await get(`/count?client=${client}`)
      if (typeof count !== 'number') return void uncertain++
      if (count <= last || count > last + 1 + uncertain) seen.problems.push(`a count went from ${last} to ${count}`)
      uncertain -= count - last - 1
      last = count
    }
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
    for (let step = 0; step < 6 * rounds; step++) {
      const isKill = step % 6 >= 3
      if (!isKill) await start()
      const server = servers.shift() as Server
      if (!isKill) while (server.running > 0) await sleep(5) // as a load balancer drains it
      server.isKilled = isKill
      server.child.kill(isKill ? 'SIGKILL' : 'SIGTERM')
      const [code] = (await once(server.child, 'exit')) as [number | null]
      if (isKill) await start()
      else if (code !== 0) seen.problems.push(`a graceful stop exited with ${code}`)
    }
    stop.abort()
    await load
    for (let i = 0; i < USERS; i++) await stayLoggedIn(i)
    for (const user of loggedOut) await expectUser(user, null, 'a logout was undone later')
    return seen
  } finally {
    stop.abort()
    for (const child of children) child.kill('SIGKILL')
  }
}
