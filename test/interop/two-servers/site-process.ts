// Follows "Migrate from Redis" from one server to two under PM2, and makes the second server sick. Run it on a private
// machine. Arguments: the project, which has `server.mjs` and PM2, and the Node.js that runs them.
import { execFile } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { sh } from '../../e2e/incidents/site.ts'
import { waitUntil } from '../../support/wait-until.ts'

/** What the users have seen in one step, and what the servers have printed. */
export interface StepResult {
  readonly name: string
  readonly problems: readonly string[]
  /** The slowest request to the first server. */
  readonly slowestMs: number
  /** The lines of each server. */
  readonly printed: readonly (readonly string[])[]
}

const [project = '', node = ''] = process.argv.slice(2)
const application = readFileSync(`${project}/server.mjs`, 'utf8')

/** A machine with its own name, network and disk. */
class Server {
  readonly ip: string
  readonly folder: string
  readonly #name: string
  readonly #script: string
  #printedBytes = 0

  constructor(n: number) {
    const name = (this.#name = `web-${n}`)
    this.ip = `10.0.0.${n}`
    this.folder = `/run/${name}`
    this.#script = `${project}/${name}.mjs`
    sh(`mkdir -p ${this.folder}/disk; mount -t tmpfs -o size=32m tmpfs ${this.folder}/disk; ip netns add ${name}
      ip link add to-${name} up master lan type veth peer name eth0 netns ${name}; touch ${this.folder}/log
      ip -n ${name} link set lo up; ip -n ${name} link set eth0 up; ip -n ${name} address add ${this.ip}/24 dev eth0`)
  }

  /** Starts or reloads the workers, with the PM2 settings of the guide. */
  async deploy(variables: Record<string, string>, code = application): Promise<void> {
    const { folder } = this
    const env = { HEARSAY_DATA_DIR: `${folder}/disk/hearsay`, ...variables }
    const logs = { out_file: `${folder}/log`, error_file: `${folder}/log`, merge_logs: true }
    const timeouts = { listen_timeout: 60_000, kill_timeout: 30_000 }
    const app = { name: 'shop', script: this.#script, instances: 2, exec_mode: 'cluster', env, ...timeouts, ...logs }
    writeFileSync(this.#script, code)
    writeFileSync(`${folder}/pm2.json`, JSON.stringify({ apps: [app] }))
    const machine = [
      `--net=/run/netns/${this.#name}`,
      'unshare',
      '--uts',
      'sh',
      '-c',
      `hostname ${this.#name}; exec "$@"`,
      'sh',
    ]
    const pm2 = [node, `${project}/node_modules/pm2/bin/pm2`, 'startOrReload', `${folder}/pm2.json`, '--update-env']
    const own = { PATH: process.env['PATH'], PM2_HOME: `${folder}/pm2`, TMPDIR: folder }
    await promisify(execFile)('nsenter', [...machine, ...pm2], { env: own })
  }

  async request(method: string, path: string, cookie = ''): Promise<Response> {
    const client = `172.16.${randomInt(256)}.${randomInt(256)}` // so that no user reaches the rate limit
    const headers = { cookie, 'x-forwarded-for': client, connection: 'close' }
    const options = { method, headers, redirect: 'manual', signal: AbortSignal.timeout(35_000) } as const
    const response = await fetch(`http://${this.ip}:8080${path}`, options)
    if (response.status >= 400) throw new Error(`${method} ${path}: ${response.status} ${await response.text()}`)
    return response
  }

  async untilReady(): Promise<void> {
    await waitUntil(`${this.#name} is ready`, () => this.request('GET', '/readyz').then(Boolean, () => false))
  }

  setConnected(isConnected: boolean): void {
    sh(`ip link set to-${this.#name} ${isConnected ? 'master lan' : 'nomaster'}`)
  }

  /** Returns the lines that the workers have printed since the last call. */
  takeLines(): string[] {
    const log = readFileSync(`${this.folder}/log`).subarray(this.#printedBytes)
    this.#printedBytes += log.length
    return String(log).match(/.+/g) ?? []
  }
}

/** The cookies of the acknowledged logins and logouts. */
const loggedIn: string[] = []
const loggedOut: string[] = []

async function visit(server: Server): Promise<void> {
  const login = await server.request('POST', '/login')
  await login.arrayBuffer()
  loggedIn.push(login.headers.get('set-cookie')?.split(';')[0] ?? '')
  const cookie = randomInt(3) === 0 ? loggedIn.shift() : undefined
  if (cookie === undefined) return
  await (await server.request('POST', '/logout', cookie)).arrayBuffer()
  loggedOut.push(cookie)
}

async function countLoggedIn(server: Server, cookies: readonly string[]): Promise<number> {
  let count = 0
  for (const cookie of cookies)
    count += Number((await (await server.request('GET', '/', cookie)).text()).includes('user'))
  return count
}

sh('ip link add lan up address 02:00:00:00:00:01 type bridge; ip address add 10.0.0.254/24 dev lan')
const [healthy, sick] = [new Server(1), new Server(2)]
const results: StepResult[] = []

/** Runs an action while users visit both servers. Then every login and logout must hold on the second server. */
async function step(name: string, action: () => Promise<unknown>): Promise<void> {
  const problems = new Set<string>()
  let slowestMs = 0
  const end = new AbortController()
  const browse = async (server: Server): Promise<void> => {
    for (; !end.signal.aborted; await sleep(200)) {
      const startedAt = performance.now()
      await visit(server).catch(
        (error: Error) => server === healthy && problems.add(`${error.message} ${String(error.cause)}`),
      )
      if (server === healthy) slowestMs = Math.max(slowestMs, performance.now() - startedAt)
    }
  }
  const users = Promise.all([healthy, healthy, sick].map(browse))
  await action().finally(() => end.abort())
  await users
  const lost = loggedIn.length - (await countLoggedIn(sick, loggedIn))
  const undone = await countLoggedIn(sick, loggedOut)
  if (lost + undone > 0) problems.add(`${lost} sessions are lost, and ${undone} logouts are undone`)
  results.push({ name, problems: [...problems], slowestMs, printed: [healthy.takeLines(), sick.takeLines()] })
}

await healthy.deploy({})
await healthy.untilReady()
const key = JSON.parse(readFileSync(`${healthy.folder}/disk/hearsay/.key.pem`, 'utf8')) as string
const shared = { HEARSAY_KEY: key, HEARSAY_BIND: '0.0.0.0:7946', HEARSAY_PORT_COUNT: '16' }
const settings = { ...shared, HEARSAY_JOIN: `${healthy.ip},${sick.ip}` }

await step('from one server to two', async () => {
  await healthy.deploy(shared)
  await sick.deploy({ ...shared, HEARSAY_JOIN: healthy.ip })
  await sick.untilReady()
  for (const server of [healthy, sick]) await server.deploy(settings)
})
await step('a release that crashes', async () => {
  const crash = "setTimeout(() => { throw new Error('a bad release') }, 500)\n"
  await sick.deploy(settings, application + crash)
  await sleep(10_000)
  await sick.deploy(settings)
  await sick.untilReady()
})
await step('a full disk', async () => {
  const filler = `${sick.folder}/disk/filler`
  sh(`! cat /dev/zero > ${filler} 2> /dev/null`)
  if (statSync(filler).size === 0) throw new Error('the disk was not filled')
  await sleep(15_000)
  await sick.deploy(settings)
  await visit(sick)
  rmSync(filler)
  await sleep(10_000)
})
await step('an outage of 15 s', async () => {
  sick.setConnected(false)
  await sleep(15_000)
  sick.setConnected(true)
  await sleep(15_000) // a side sees the other's writes only once they have merged
})
console.log(JSON.stringify(results))
process.exit()
