import { register } from 'node:module'
import { expect, it, onTestFinished } from 'vitest'
import { PeerServer } from '../../../../../test/support/peer-server.ts'
import { requirePeer } from '../../../../../test/support/skips.ts'
import { findTask } from '../tasks/index.ts'
import type { SweepTask } from '../tasks/task.ts'
import { QueueBackend } from './queue-backend.ts'
import { serveQueue } from './serve-queue.ts'

/** Gives the queue's modules the aliases of version 5. The check `sweep` runs version 6. */
const HOOK = `export const resolve = (name, context, next) =>
  next(/^(bullmq|ioredis)$/.test(name) && context.parentURL.includes('/sweep/queue/') ? name + '-5' : name, context)`

it('runs a job with bullmq 5 and ioredis 5', async (context) => {
  requirePeer('redis-server', context)
  register(`data:text/javascript,${encodeURIComponent(HOOK)}`)
  await using redis = await PeerServer.start('redis-server')
  const place = { url: `redis://${redis.address}`, name: 'default', version: '1.0.0' }
  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  const serving = serveQueue({ ...place, threads: 1, signal: stop.signal })
  const backend = await QueueBackend.open(place)
  const task = findTask('spread') as SweepTask
  const parameters = Object.fromEntries(Object.entries(task.parameters).map(([name, spec]) => [name, spec.default]))
  const { results } = await backend.measure(task, [{ index: 0, seed: 1, parameters }])
  expect([results.length, await backend.countWorkers()]).toEqual([1, 1])
  const { Queue } = await import('bullmq-5')
  const queue = new Queue('hearsay-sweep-default', { connection: { url: place.url } })
  expect(await queue.getVersion()).toMatch(/^bullmq:5\./)
  await queue.close()
  await backend.close()
  stop.abort()
  expect(await serving).toEqual({ jobs: 1, points: 1 })
})
