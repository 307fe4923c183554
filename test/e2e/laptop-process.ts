// An application of laptop.slow.test.ts without any configuration. As a `primary`, it runs in two node:cluster workers.
import cluster from 'node:cluster'
import { createNode, handlePrimaryShutdown, handleShutdown, optionsFromEnv } from '../../packages/hearsay/src/index.ts'
import { shardedMap } from '../../packages/hearsay/src/plugins.ts'

const [name = '', role] = process.argv.slice(2)

if (role === 'primary' && cluster.isPrimary) {
  for (let i = 0; i < 2; i++) cluster.fork()
  handlePrimaryShutdown()
  // A reload from a new release folder.
  process.on('SIGHUP', () => {
    const old = Object.values(cluster.workers ?? {})
    cluster.setupPrimary({ cwd: '/' })
    cluster.fork().once('message', () => old.forEach((worker) => worker?.process.kill()))
  })
} else {
  const node = await createNode({ ...optionsFromEnv(), plugins: [shardedMap()] })
  const sessions = role === 'publisher' ? undefined : node.shardedMap('sessions')
  if (role === 'exiting') await sessions?.ready().then(() => process.exit(1))
  if (role === 'failing') await sessions?.ready().then(() => Promise.reject(new Error('no database')))
  if (role === 'publisher') await node.ready() // its seed may be killed once it has reported
  const greetings = node.topic('greetings').on('message', () => {})
  const report = async (): Promise<void> => {
    const keys: string[] = []
    for await (const key of sessions?.keys() ?? []) keys.push(key)
    await greetings.publish('hello')
    const alive = node.members().filter(({ status }) => status === 'alive').length
    process.stdout.write(`${JSON.stringify({ alive, keys: keys.sort() })}\n`)
  }
  let reporting: Promise<unknown> = Promise.resolve(sessions?.set(`${name} in ${process.cwd() === '/' ? 2 : 1}`, true))
  const timer = setInterval(() => (reporting = reporting.then(report)), 200)
  const beforeLeave = (): unknown => {
    clearInterval(timer)
    return reporting
  }
  handleShutdown(node, { beforeLeave })
  await sessions?.ready()
  process.send?.('ready')
}
