// Starts workers with node:cluster on one data directory, all at once. It prints the outcome of each as a line of JSON.
import cluster from 'node:cluster'
import { once } from 'node:events'
import { createNode } from '../../../packages/hearsay/src/index.ts'
import { shardedMap } from '../../../packages/hearsay/src/plugins.ts'

const [dataDir = '', count, ending] = process.argv.slice(2)

if (cluster.isPrimary) {
  const workers = Array.from({ length: Number(count) }, () => cluster.fork())
  const exits = workers.map((worker) => once(worker, 'exit'))
  const outcomes = workers.map((worker, i) =>
    Promise.race([once(worker, 'message'), exits[i]?.then(() => ['it exited'])]),
  )
  for (const outcome of await Promise.all(outcomes)) process.stdout.write(`${JSON.stringify(outcome?.[0])}\n`)
  for (const worker of workers) worker.process.kill(ending as NodeJS.Signals)
  await Promise.all(exits)
} else {
  try {
    const node = await createNode({ dataDir, plugins: [shardedMap()] })
    const maps = [node.shardedMap('sessions'), node.shardedMap('limits')]
    process.once('SIGTERM', () => void node.leave().finally(() => process.exit()))
    await Promise.all(maps.map((map) => map.ready({ timeoutMs: 25_000 })))
    const [starts] = await Promise.all(maps.map((map) => map.increment('starts')))
    process.send?.(starts?.value)
  } catch (error) {
    process.send?.(String(error))
  }
}
