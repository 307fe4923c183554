import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { createDataNode } from '../../../../../test/support/data-node.ts'
import { freePorts } from '../../../../../test/support/free-ports.ts'

it('gives restarted workers the data that was written after a reload had moved them to other ports', async () => {
  const durable = mkdtempSync(join(tmpdir(), 'hearsay-workers-'))
  onTestFinished(() => rmSync(durable, { recursive: true }))
  const [port] = await freePorts(2)
  const startWorker = async () => {
    const node = await createDataNode({ bind: `127.0.0.1:${port}`, portCount: 16, swim: { probeIntervalMs: 500 } })
    onTestFinished(() => node.close())
    node.on('warning', () => {})
    const flags = await node.store('flags', { durable })
    await flags.ready()
    return { node, flags }
  }
  const old = await startWorker()
  await old.flags.set('before', '1')
  const reloaded = await startWorker()
  await old.node.leave()
  await reloaded.flags.set('after', '2')
  await reloaded.node.leave()

  const { node, flags } = await startWorker()
  expect(node.address).toBe(old.node.address)
  expect(['before', 'after'].filter((key) => flags.get(key) === undefined)).toEqual([])
  await expect(node.store('other', { durable })).rejects.toMatchObject({ code: 'ERR_BUSY' })
})
