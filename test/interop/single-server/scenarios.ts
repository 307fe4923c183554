import { appendFileSync, existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { TestProcess } from '../../support/child-process.ts'
import { freePorts } from '../../support/free-ports.ts'
import { builtScript } from '../../support/project.ts'
import { runProgram } from '../../support/run-program.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Report } from '../../verify/check.ts'

const USERS = 50
const SCRIPT = builtScript('test/interop/single-server/server-process.js')

interface Answer {
  readonly user?: string | null
  readonly pid?: number
  readonly members?: number
  readonly cookie: string
}

async function call(port: number, request: string, cookie = ''): Promise<Answer> {
  const [method, path] = request.split(' ') as [string, string]
  const options = { method, headers: { cookie, connection: 'close' }, signal: AbortSignal.timeout(90_000) }
  const response = await fetch(`http://127.0.0.1:${port}${path}`, options)
  if (!response.ok) throw new Error(`${request}: ${response.status} ${await response.text()}`)
  return { ...((await response.json()) as object), cookie: response.headers.get('set-cookie')?.split(';')[0] ?? '' }
}

/** Repeats a request until some process answers as wanted. */
async function untilAnswer(port: number, request: string, isWanted: (answer: Answer) => boolean, cookie = '') {
  for (const deadline = Date.now() + 90_000; Date.now() < deadline; await sleep(5)) {
    const answer = await call(port, request, cookie).catch(() => undefined)
    if (answer !== undefined && isWanted(answer)) return answer
  }
  throw new Error(`no wanted answer to ${request} on port ${port}`)
}

const untilReady = (port: number, members = 1) =>
  untilAnswer(port, 'GET /ready', (answer) => answer.members === members)

/** The users of one application, and the processes that it has had. */
export class Scenario {
  readonly #name: string
  readonly #folder: string
  readonly #report: Report
  readonly #cookies: string[] = []
  readonly #loggedOut = new Set<number>()
  readonly #processes: TestProcess[] = []

  constructor(name: string, root: string, report: Report) {
    this.#name = name
    this.#folder = join(root, name.replaceAll(/\W+/g, '-'))
    this.#report = report
    mkdirSync(this.#folder)
    report.progress(name)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#processes) child.signal('SIGTERM') // `node --watch` passes it on
    await Promise.race([Promise.all(this.#processes.map(({ exited }) => exited)), sleep(10_000, 0, { ref: false })])
    await Promise.all(this.#processes.map((child) => child.kill()))
  }

  /** Resolves with the median time from a save to the first answer, in milliseconds. */
  async watch(saves: number, env: Record<string, string> = {}): Promise<number> {
    const [port] = (await freePorts(1)) as [number]
    const entry = this.#writeEntry('app')
    const watcher = this.#spawn(port, env, 'data', ['--watch', entry])
    let { pid } = await untilAnswer(port, 'GET /user', () => true)
    const times: number[] = []
    await this.#logIn(port)
    for (let i = 0; i < saves; i++) {
      await this.#logOut(port, i)
      await sleep(500) // the watcher ignores a change just after a start
      const savedAt = performance.now()
      const old = pid
      appendFileSync(entry, '\n')
      ;({ pid } = await untilAnswer(port, 'GET /user', (answer) => answer.pid !== old, this.#cookies.at(-1)))
      times.push(performance.now() - savedAt)
      await this.#verify(port, `after save ${i + 1}`)
    }
    this.#expect(!/hearsay/i.test(watcher.output.replaceAll(this.#folder, '')), `it has printed ${watcher.output}`)
    return times.sort((a, b) => a - b)[times.length >> 1] as number
  }

  /** Resolves with how long a stop and a load take with further sessions, in milliseconds. */
  async restart(sessions: number): Promise<{ stopMs: number; loadMs: number }> {
    const [port] = (await freePorts(1)) as [number]
    const start = async (): Promise<[TestProcess, number]> => {
      const child = this.#spawn(port)
      await untilAnswer(port, 'GET /user', () => true) // without a cookie, it needs no session
      const listeningAt = performance.now()
      await untilAnswer(port, 'GET /user', () => true, this.#cookies.at(-1))
      return [child, performance.now() - listeningAt]
    }
    const [first] = await start()
    await this.#logIn(port)
    await this.#logOut(port, 0)
    await call(port, `POST /fill/${sessions}`)
    const stoppedAt = performance.now()
    await this.#stop(first, 'SIGINT')
    const stopMs = performance.now() - stoppedAt
    for (const name of this.#files()) {
      const { mode } = statSync(join(this.#folder, 'data', name))
      this.#expect((mode & 0o077) === 0, `${name} has the mode ${mode.toString(8)}`)
    }
    const [, loadMs] = await start()
    await this.#verify(port, 'after a restart')
    return { stopMs, loadMs }
  }

  /** Kills the process at several moments of saving and of loading. Resolves with the number of kills that left a file. */
  async kill(delaysMs: readonly number[]): Promise<number> {
    const [port] = (await freePorts(1)) as [number]
    let child = this.#spawn(port)
    let withFile = 0
    const restart = async (when: string): Promise<void> => {
      await child.kill()
      withFile += Number(this.#files().length > 0)
      child = this.#spawn(port)
      await untilReady(port)
      await this.#verify(port, when, false)
    }
    await untilReady(port)
    for (const delayMs of delaysMs) {
      for (const phase of ['saving', 'loading']) {
        await this.#logIn(port)
        await call(port, 'POST /fill/10000')
        await this.#stop(child)
        child = this.#spawn(port)
        await untilReady(port)
        await this.#logOut(port, this.#cookies.length - 1) // the file that has just been read had this session
        const before = this.#files()
        child.signal('SIGTERM')
        while (this.#files().every((name) => before.includes(name)) && child.child.exitCode === null) await sleep(1)
        if (phase === 'loading') {
          await child.exited
          child = this.#spawn(port)
          await untilAnswer(port, 'GET /user', () => true)
        }
        await sleep(delayMs)
        await restart(`after a kill ${delayMs} ms into ${phase}`)
      }
    }
    return withFile
  }

  async pm2(program: string): Promise<void> {
    const [port] = (await freePorts(1)) as [number]
    const env = { PM2_HOME: join(this.#folder, 'pm2'), PORT: `${port}`, FOLDER: join(this.#folder, 'data') }
    const pm2 = async (...args: string[]): Promise<void> => {
      const { code, stderr } = await runProgram(program, args, { env: { ...process.env, ...env }, timeoutMs: 120_000 })
      if (code !== 0) throw new Error(`pm2 ${args[0]} failed: ${stderr}`)
    }
    try {
      await pm2('start', this.#writeEntry('app'), '--name', 'shop', '-i', '2', '--kill-timeout', '30000')
      await untilReady(port, 2)
      await this.#logIn(port)
      for (const [user, commands] of [['restart'], ['stop', 'start'], ['reload']].entries()) {
        await this.#logOut(port, user)
        for (const command of commands) await pm2(command, 'shop')
        await untilReady(port, 2)
        await this.#verify(port, `after pm2 ${commands.join(' and ')}`)
      }
    } finally {
      await pm2('kill')
    }
  }

  /** Three servers stop together, and start one by one in each of some orders. */
  async threeServers(orders: readonly (readonly number[])[]): Promise<void> {
    const ports = await freePorts(6)
    const portOf = (index: number): number => ports[index] as number
    const addresses = ports.slice(3).map((port) => `127.0.0.1:${port}`)
    const start = (index: number): TestProcess => {
      const env = {
        HEARSAY_NAME: `s${index}`,
        HEARSAY_BIND: addresses[index] as string,
        HEARSAY_JOIN: addresses.join(),
      }
      return this.#spawn(portOf(index), env, `data-${index}`)
    }
    let running = [0, 1, 2].map(start)
    await Promise.all([0, 1, 2].map((index) => untilReady(portOf(index), 3)))
    await this.#logIn(portOf(0))
    for (const [round, order] of orders.entries()) {
      await Promise.all(running.map((child) => this.#stop(child)))
      running = []
      for (const index of order) {
        await untilReady(portOf(index), running.push(start(index)))
        await this.#verify(portOf(index), `with ${running.length} of the servers ${order.join()}`, running.length === 3)
        // Some of these sessions are in the file of a server that is still away.
        for (let i = 0; i < 2; i++) await this.#logOut(portOf(index), 6 * round + 2 * running.length - i - 1)
      }
    }
  }

  #writeEntry(name: string): string {
    const path = join(this.#folder, `${name}.mjs`)
    writeFileSync(path, `import ${JSON.stringify(pathToFileURL(SCRIPT))}\n`)
    return path
  }

  #spawn(port: number, env: Record<string, string> = {}, folder = 'data', args = [SCRIPT]): TestProcess {
    const child = new TestProcess(process.execPath, args, {
      PORT: `${port}`,
      FOLDER: join(this.#folder, folder),
      ...env,
    })
    this.#processes.push(child)
    return child
  }

  async #stop(child: TestProcess, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    child.signal(signal)
    await waitUntil('the server has exited', () => child.child.exitCode !== null)
    await child.closed
    this.#expect(
      child.child.exitCode === 0 && child.output === '',
      `exit code ${child.child.exitCode}: ${child.output}`,
    )
  }

  #files(): string[] {
    const folder = join(this.#folder, 'data')
    return existsSync(folder) ? readdirSync(folder) : []
  }

  async #logIn(port: number): Promise<void> {
    for (let i = 0; i < USERS; i++)
      this.#cookies.push((await call(port, `POST /login/u${this.#cookies.length}`)).cookie)
  }

  async #logOut(port: number, user: number): Promise<void> {
    await call(port, 'POST /logout', this.#cookies[user])
    this.#loggedOut.add(user)
  }

  async #verify(port: number, when: string, expectsAll = true): Promise<void> {
    const answers = await Promise.all(this.#cookies.map((cookie) => call(port, 'GET /user', cookie)))
    const undone = answers.filter(({ user }, i) => user !== null && this.#loggedOut.has(i))
    const lost = answers.filter(({ user }, i) => user !== `u${i}` && !this.#loggedOut.has(i))
    this.#expect(undone.length === 0, `${undone.length} logouts were undone ${when}`)
    this.#expect(lost.length === 0 || !expectsAll, `${lost.length} sessions were lost ${when}`)
  }

  #expect(condition: boolean, problem: string): void {
    this.#report.expect(condition, `${this.#name}: ${problem}`)
  }
}
