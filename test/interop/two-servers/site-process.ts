// Follows "Migrate from Redis" from one server to two under PM2, and makes the second server sick. Run it on a private
// machine. Arguments: the project, which has `server.mjs` and PM2, and the Node.js that runs them.
import { setTimeout as sleep } from 'node:timers/promises'
import { createSwitch, Server } from './server.ts'
import { type Observations, Visitors } from './visitors.ts'

/** What the users have seen in one step, and what the servers have printed. */
export interface StepResult extends Observations {
  readonly name: string
  /** The lines of each server. */
  readonly printed: readonly (readonly string[])[]
}

const [project = '', node = ''] = process.argv.slice(2)
const installation = { project, node, pm2: `${project}/node_modules/pm2/bin/pm2` }

createSwitch()
const healthy = new Server(1, installation)
const sick = new Server(2, installation)
const visitors = new Visitors()
const results: StepResult[] = []

/** Runs an action while users visit both servers. Then every login and logout must hold on the second server. */
async function step(name: string, action: () => Promise<unknown>): Promise<void> {
  const observations = await visitors.during([healthy, sick], () => action().then(() => visitors.verify(sick)))
  results.push({ name, ...observations, printed: [healthy.takeLines(), sick.takeLines()] })
}

await healthy.deploy({})
await healthy.untilReady()
visitors.expectService(healthy)
const shared = { HEARSAY_KEY: healthy.key, HEARSAY_BIND: '0.0.0.0:7946', HEARSAY_PORT_COUNT: '16' }
const settings = { ...shared, HEARSAY_JOIN: `${healthy.ip},${sick.ip}` }

await step('from one server to two', async () => {
  await healthy.deploy(shared)
  await sick.deploy({ ...shared, HEARSAY_JOIN: healthy.ip })
  await sick.untilReady()
  for (const server of [healthy, sick]) await server.deploy(settings)
})
await step('a release that crashes', async () => {
  sick.install('bad')
  await sick.deploy()
  await sleep(10_000)
  sick.install('good')
  await sick.deploy()
  await sick.untilReady()
})
await step('a full disk', async () => {
  const free = sick.fillDisk()
  // The previous deploy is still deleting the copies of its old workers, which frees space.
  for (let i = 0; i < 5; i++) await sleep(2000).then(() => sick.fillDisk())
  for (let i = 0; i < 40; i++) await healthy.request('POST', '/login?large') // more than the map's files have free
  await sleep(5000)
  await sick.deploy()
  await visitors.verify(sick)
  free()
  await sleep(10_000)
})
await step('an outage of 15 s', async () => {
  sick.setConnected(false)
  await sleep(15_000)
  sick.setConnected(true)
  await sleep(15_000)
})
console.log(JSON.stringify(results))
process.exit()
