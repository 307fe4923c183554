import { mkdtempSync, rmSync, utimesSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { createDataNode } from '../../../../../test/support/data-node.ts'
import { freePorts } from '../../../../../test/support/free-ports.ts'

/** Returns a function that starts a worker. All workers have the same options, unless `portCount` is given. */
async function workers() {
  const durable = mkdtempSync(join(tmpdir(), 'hearsay-workers-'))
  onTestFinished(() => rmSync(durable, { recursive: true }))
  const [port] = await freePorts(2)
  return async (portCount = 16, isWaiting = true) => {
    const node = await createDataNode({ bind: `127.0.0.1:${port}`, portCount, swim: { probeIntervalMs: 500 } })
    onTestFinished(() => node.close())
    node.on('warning', () => {})
    const flags = await node.store('flags', { durable })
    if (isWaiting) await flags.ready()
    return { node, flags, durable }
  }
}

it.for([16, 1])('has the writes from after a reload, if it restarts with a portCount of %i', async (portCount) => {
  const start = await workers()
  const old = await start()
  await old.flags.set('before', '1')
  const reloaded = await start()
  await old.node.leave()
  await reloaded.flags.set('after', '2')
  await reloaded.node.leave()

  const { node, flags, durable } = await start(portCount)
  expect(node.address).toBe(old.node.address)
  expect(['before', 'after'].filter((key) => flags.get(key) === undefined)).toEqual([])
  await expect(node.store('other', { durable })).rejects.toMatchObject({ code: 'ERR_BUSY' })
})

it('does not take a copy for the newest because it was being synced', async () => {
  const start = await workers()
  const { node, flags, durable } = await start()
  await flags.set('key', '1')
  const newcomer = await start(16, false)
  await newcomer.node.close()
  await node.leave()
  const now = new Date(Date.now() + 1000)
  utimesSync(join(durable, 'worker-2/records.mdb'), now, now)
  expect((await start()).flags.get('key')).toBeDefined()
})
