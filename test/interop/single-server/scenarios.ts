import { readdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePort, freePorts } from '../../support/free-ports.ts'
import { runProgram } from '../../support/run-program.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { call, saveEntry, untilAnswer, writeEntry } from './client.ts'
import { Containers } from './containers.ts'
import { CREATION_NOTICE, type Deployment, type Launch, type Server } from './deployment.ts'

const HOUR_MS = 3_600_000
/** Longer than a starting server waits for the other seeds once it has a quorum. */
const STAGGER_MS = 5000
/** The only setting of a container, besides the data directory. */
const CONTAINER = { HEARSAY_BIND: '0.0.0.0:7946' }

/** The size of the scenarios, and the programs that they need. */
export interface Plan {
  /** How often a scenario repeats its stop. */
  readonly rounds: number
  /** The number of sessions besides those of the browsers. A multiple of ten. */
  readonly sessions: number
  readonly pm2Sessions: number
  /** The moments at which the processes of a crash loop fail, as values of `FAIL_AT`. */
  readonly crashes: readonly string[]
  /** Resolves with the path of an installed program. */
  program(name: 'pm2' | 'nodemon'): Promise<string>
}

type Scenario = (app: Deployment, plan: Plan) => Promise<void>

async function pm2(app: Deployment, plan: Plan): Promise<void> {
  const program = await plan.program('pm2')
  const address = await freePort()
  const env = { ...app.environment(address), PM2_HOME: join(app.folder, 'pm2') }
  const run = async (...args: string[]): Promise<void> => {
    const { code, stderr } = await runProgram(program, args, { cwd: app.folder, env, timeoutMs: 120_000 })
    if (code !== 0) throw new Error(`pm2 ${args[0]} failed: ${stderr}`)
  }
  const untilThreeWorkers = (): Promise<unknown> => {
    const pids = new Set<number | undefined>()
    return untilAnswer(address, 'GET /members', ({ pid, members }) => members === 3 && pids.add(pid).size === 3)
  }
  try {
    await run('start', writeEntry(app.folder), '--name', 'shop', '-i', '3')
    await untilThreeWorkers()
    await app.users.populate(address, plan.pm2Sessions)
    for (const commands of [['reload'], ['restart'], ['stop', 'start']].slice(0, plan.rounds)) {
      await app.users.during([address], async () => {
        for (const command of commands) await run(command, 'shop')
        await untilThreeWorkers()
      })
      await app.verify({ address }, `after pm2 ${commands.join(' and ')}`)
    }
  } finally {
    await run('kill')
  }
}

/** Returns a scenario that ends the only process while it is busy with writes, and then starts the next one. */
function restarts(stop: (app: Deployment, server: Server, round: number) => Promise<void>, launch?: Launch): Scenario {
  return async (app, { rounds, sessions }) => {
    let server = await app.start(launch)
    await app.users.populate(server.address, sessions)
    for (let round = 0; round < rounds; round++) {
      await app.users.during([server.address], () => stop(app, server, round), true)
      server = await app.start(launch)
      await app.verify(server, `after restart ${round + 1}`)
    }
    for (const name of ['', ...readdirSync(app.dataDir, { recursive: true, encoding: 'utf8' })]) {
      const mode = statSync(join(app.dataDir, name), { throwIfNoEntry: false })?.mode ?? 0
      app.expect((mode & 0o077) === 0, `data/${name} has the mode ${mode.toString(8)}`)
    }
  }
}

/** Returns a scenario in which a watcher restarts the application after each save. */
function watched(command: (entry: string, plan: Plan) => Promise<string[]> | string[]): Scenario {
  return async (app, plan) => {
    const entry = writeEntry(app.folder)
    const watcher = await app.start({ command: [process.execPath, ...(await command(entry, plan))] })
    await app.users.populate(watcher.address, plan.sessions)
    for (let round = 1; round <= plan.rounds; round++) {
      await app.users.during([watcher.address], () => saveEntry(entry, watcher.address, app.users.cookie))
      await app.verify(watcher, `after save ${round}`)
    }
    const output = watcher.output.replace(CREATION_NOTICE, '').replaceAll(app.folder, '')
    app.expect(!/hearsay|ERR_/i.test(output), `the application has printed ${output}`)
  }
}

/** Starts each process before the previous one stops. Every second one is killed. */
async function overlap(
  app: Deployment,
  { rounds, sessions }: Plan,
  start: () => Promise<Server>,
  stop: (server: Server, signal: NodeJS.Signals) => Promise<void>,
): Promise<void> {
  let old = await (await start()).untilReady()
  await app.users.populate(old.address, sessions)
  for (let round = 1; round <= rounds; round++) {
    const next = await start()
    await app.users.during([old.address], () => next.untilReady())
    await app.verify(next, `in the new process, during overlap ${round}`)
    await app.users.during([old.address, next.address], async () => {})
    await app.verify(old, `in the old process, during overlap ${round}`)
    await app.users.during([next.address], () => stop(old, round % 2 === 0 ? 'SIGKILL' : 'SIGTERM'))
    await app.verify(next, `after overlap ${round}`)
    old = next
  }
}

async function secondProcess(app: Deployment, { rounds, sessions }: Plan): Promise<void> {
  let [web, worker] = await Promise.all([app.start(), app.start()]) // both find the directory empty
  await app.users.populate(web.address, sessions)
  await app.verify(worker, 'in the worker')
  for (let round = 1; round <= rounds; round++) {
    await app.users.during([worker.address], async () => {
      await app.stopCleanly(web)
      web = await app.start()
    })
    await app.verify(web, `after restart ${round} beside the worker`)
  }
}

async function cronJob(app: Deployment, { rounds, sessions }: Plan): Promise<void> {
  const runJob = async (when: string, WEIGHT = '1'): Promise<void> => {
    const job = await app.start({ env: { WEIGHT } })
    await app.verify(job, `in a job ${when}`)
    await app.users.logOut(job.address)
    await app.users.logIn(job.address)
    await call(job.address, 'POST /exit')
    await job.untilEnded()
  }
  const web = await app.start()
  await app.users.populate(web.address, sessions)
  for (const weight of ['1', '0'].slice(0, rounds)) {
    await runJob(`of weight ${weight} beside the server`, weight)
    await app.verify(web, `after a job of weight ${weight}`)
  }
  await web.stop('SIGTERM')
  await runJob('while the server is stopped')
  await app.verify(await app.start(), 'after a job that ran alone')
}

/** Returns the launches of three servers, each with its own data directory. */
async function threeServers(app: Deployment): Promise<Launch[]> {
  const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  const shared = { HEARSAY_JOIN: seeds.join(), HEARSAY_KEY: Buffer.alloc(32, 1).toString('base64') }
  return seeds.map((seed, i) => ({
    env: { ...shared, HEARSAY_NAME: `s${i}`, HEARSAY_BIND: seed, HEARSAY_DATA_DIR: `${app.dataDir}-${i}` },
  }))
}

async function startTogether(app: Deployment, launches: readonly Launch[]): Promise<[Server, ...Server[]]> {
  const servers = await Promise.all(launches.map((launch) => app.start(launch)))
  for (const { address } of servers)
    await untilAnswer(address, 'GET /members', ({ members }) => members === servers.length)
  return servers as [Server, ...Server[]]
}

/** Returns a scenario in which a release exits on every server as soon as it has its sessions. */
function rollback(launchesOf: (app: Deployment) => Promise<Launch[]> | Launch[]): Scenario {
  return async (app, { sessions }) => {
    const launches = await launchesOf(app)
    const servers = await startTogether(app, launches)
    await app.users.populate(servers[0].address, sessions)
    await Promise.all(servers.map((server) => app.stopCleanly(server)))
    const failing = await Promise.all(launches.map(({ env }) => app.spawn({ env: { ...env, FAIL_AT: 'ready' } })))
    await waitUntil('a server has failed', () => failing.some(({ ending }) => ending !== null))
    // The others may now lack a quorum, or the current copies, and never get their sessions.
    await Promise.race([Promise.all(failing.map(({ closed }) => closed)), sleep(STAGGER_MS)])
    await Promise.all(failing.map((server) => server.stop('SIGKILL')))
    await app.verify((await startTogether(app, launches))[0], 'after the rollback')
  }
}

/** Three servers stop together, and start one by one. Meanwhile a request may fail, but not miss a session. */
async function staggeredStart(app: Deployment, { rounds, sessions }: Plan): Promise<void> {
  const launches = await threeServers(app)
  let servers: Server[] = await startTogether(app, launches)
  await app.users.populate((servers[0] as Server).address, sessions)
  for (const [round, order] of ['201', '120'].slice(0, rounds).entries()) {
    await Promise.all(servers.map((server) => (round === 0 ? app.stopCleanly(server) : server.stop('SIGKILL'))))
    servers = []
    const requests: Promise<unknown>[] = []
    for (const index of order) {
      const server = await app.spawn(launches[Number(index)])
      servers.push(server)
      await untilAnswer(server.address, 'GET /livez')
      requests.push(Promise.allSettled([app.users.logIn(server.address), app.users.logOut(server.address)]))
      await sleep(STAGGER_MS)
    }
    await Promise.all([...requests, ...servers.map((server) => server.untilReady())])
    for (const server of servers) await app.verify(server, `after a start in the order ${order}`)
  }
}

async function crashLoop(app: Deployment, { sessions, crashes }: Plan): Promise<void> {
  const first = await app.start()
  await app.users.populate(first.address, sessions)
  await first.stop('SIGTERM')
  for (const [i, FAIL_AT] of crashes.entries()) {
    const FAIL_WITH = (['kill', 'exit', 'throw'] as const)[i % 3] ?? 'kill'
    await (await app.spawn({ env: { FAIL_AT, FAIL_WITH } })).untilEnded()
  }
  await app.verify(await app.start(), `after ${crashes.length} crashes`)
}

async function longStop(app: Deployment, { sessions }: Plan): Promise<void> {
  const server = await app.start()
  await app.users.populate(server.address, sessions)
  for (let i = 0; i < 5; i++) {
    const expiring = await app.users.logIn(server.address, HOUR_MS)
    expiring.state = 'out'
    await app.users.logIn(server.address, 3 * HOUR_MS)
  }
  await app.stopCleanly(server)
  const later = await app.start({ env: { CLOCK_SHIFT_MS: `${2 * HOUR_MS}` } })
  await app.verify(later, 'two hours later, where an expired session counts as a logout')
}

async function overlappingContainers(app: Deployment, plan: Plan): Promise<void> {
  await using containers = new Containers(app)
  const start = (): Promise<Server> => containers.run({ env: CONTAINER })
  await overlap(app, plan, start, (server, signal) => containers.stop(server, signal))
}

/** npm's shell does not pass SIGTERM on, so the application is killed with its container. */
async function npmStart(app: Deployment, { rounds, sessions }: Plan): Promise<void> {
  await using containers = new Containers(app)
  const scripts = { start: `node ${JSON.stringify(writeEntry(app.folder))}` }
  writeFileSync(join(app.folder, 'package.json'), JSON.stringify({ scripts }))
  const command = ['npm', 'start', '--prefix', app.folder, '--no-update-notifier']
  let server = await (await containers.run({ command })).untilReady()
  await app.users.populate(server.address, sessions)
  for (let round = 1; round <= rounds; round++) {
    await app.users.during([server.address], () => containers.stop(server, 'SIGTERM', 1000))
    server = await (await containers.run({ command })).untilReady()
    await app.verify(server, `in container ${round + 1}`)
  }
}

async function containersOnLoopback(app: Deployment, { sessions }: Plan): Promise<void> {
  await using containers = new Containers(app)
  const first = await (await containers.run()).untilReady()
  await app.users.populate(first.address, sessions)
  const second = await containers.run()
  let stderr = ''
  second.child.stderr?.on('data', (text: string) => (stderr += text))
  const isDecided = async (): Promise<boolean> => /bind/i.test(stderr) || (await second.isReady())
  await waitUntil('the second container names "bind"', isDecided, { everyMs: 50, seen: () => second.output })
  await app.verify(first, 'in the first container')
  app.expect(!(await second.isReady()), 'the second container is ready, although it cannot reach the first')
}

/** The scenarios that run on loopback, by name. The slowest come first. */
export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  'PM2 with its defaults': pm2,
  'a rollback of three servers': rollback(threeServers),
  'an overlapping deploy': (app, plan) =>
    overlap(app, plan, app.spawn.bind(app), (server, signal) =>
      signal === 'SIGTERM' ? app.stopCleanly(server) : server.stop(signal),
    ),
  'a second process': secondProcess,
  'a crash loop': crashLoop,
  'a second SIGTERM handler': restarts((_app, server) => server.stop('SIGTERM'), { env: { OWN_HANDLER: 'true' } }),
  'kill -9': restarts((_app, server) => server.stop('SIGKILL')),
  'a stop of two hours': longStop,
  nodemon: watched(async (entry, plan) => [await plan.program('nodemon'), '--cwd', join(entry, '..'), entry]),
}

/** The scenarios that need namespaces, by name. */
export const CONTAINER_SCENARIOS: Readonly<Record<string, Scenario>> = {
  'overlapping containers': overlappingContainers,
  'npm start as process 1': npmStart,
  'containers that bind to loopback': containersOnLoopback,
}

/** Further scenarios on loopback, which only the full size runs. */
export const FULL_SCENARIOS: Readonly<Record<string, Scenario>> = {
  'three servers that start one by one': staggeredStart,
  'a cron job': cronJob,
  'a rollback': rollback(() => [{}]),
  'a restart': restarts((app, server, round) => app.stopCleanly(server, round % 2 === 0 ? 'SIGINT' : 'SIGTERM')),
  'node --watch': watched((entry) => ['--watch', entry]),
}
