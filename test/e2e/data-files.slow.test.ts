import { spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { GCounter } from '../../packages/hearsay/src/index.ts'
import { shardedMap } from '../../packages/hearsay/src/plugins.ts'
import { createDataNode } from '../support/data-node.ts'

function createProject(): string {
  const project = mkdtempSync(join(tmpdir(), 'hearsay-project-'))
  onTestFinished(() => rmSync(project, { recursive: true }))
  return project
}

/** Starts a node that has a map, a store and a CRDT in the project's data directory. */
async function start(project: string) {
  const node = await createDataNode({ dataDir: join(project, '.hearsay'), plugins: [shardedMap()] })
  onTestFinished(() => node.close())
  const [map, store, hits] = [node.shardedMap('sessions'), await node.store('flags'), node.crdt('hits', GCounter)]
  await Promise.all([map.ready(), store.ready(), hits.ready()])
  return { node, map, store, hits }
}

it('a project can be copied with everything in its data directory, while its node is running', async () => {
  const [project, copy] = [createProject(), createProject()]
  const original = await start(project)
  original.hits.value.add(2)
  await Promise.all([original.map.set('key', 1), original.store.set('key', 'on'), original.hits.flush()])
  const entries = readdirSync(project, { recursive: true, withFileTypes: true })
  expect(entries.filter((entry) => !entry.isFile() && !entry.isDirectory())).toEqual([]) // zip takes nothing else
  cpSync(project, copy, { recursive: true })
  await original.node.close()
  const { map, store, hits } = await start(copy)
  expect([await map.get('key'), store.get('key')?.text, hits.value.value]).toEqual([1, 'on', 2])
})

// regression: child-processes-inherit-the-session-files
it('a child process inherits no file of the data directory', async (context) => {
  if (process.platform !== 'linux') context.skip('needs /proc')
  const project = createProject()
  await start(project)
  const filesOf = (pid: number | string): string => spawnSync('ls', ['-l', `/proc/${pid}/fd/`]).stdout.toString()
  expect(filesOf(process.pid)).toContain('records.mdb')
  expect(filesOf('self')).toContain('->')
  expect(filesOf('self')).not.toContain(project)
})
