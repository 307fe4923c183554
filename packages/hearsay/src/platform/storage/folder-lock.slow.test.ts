import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { WRITE_GUARDS } from 'hearsay-common/node'
import { afterAll, describe, expect, it } from 'vitest'
import { TestProcess } from '../../../../../test/support/child-process.ts'
import { builtScript } from '../../../../../test/support/project.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { isLocked, tryLock } from './folder-lock.ts'

const root = mkdtempSync(join(tmpdir(), 'lock-'))
afterAll(() => rmSync(root, { recursive: true }))

function runWithLock(folder: string, script: string): TestProcess {
  const url = pathToFileURL(builtScript('packages/hearsay/src/platform/storage/folder-lock.js'))
  const header = `import * as fs from 'node:fs'; import { tryLock } from '${url.href}'; const folder = process.argv[1];`
  return new TestProcess(process.execPath, ['--input-type=module', '--eval', header + script, folder])
}

describe.for([
  ['short', 'a'],
  ['too long for a socket', 'a'.repeat(200)],
])('the lock on a folder whose path is %s', ([, prefix]) => {
  const createFolder = (): string => mkdtempSync(join(root, prefix as string))

  it('goes to exactly one of many callers, however often others ask whether it is held', async () => {
    const folder = createFolder()
    for (let round = 0; round < 30; round++) {
      const [locks] = await Promise.all([
        Promise.all(Array.from({ length: 8 }, () => tryLock(folder))),
        ...Array.from({ length: 8 }, () => isLocked(folder)),
      ])
      expect(locks.filter(Boolean)).toHaveLength(1)
      expect(await isLocked(folder)).toBe(true)
      await locks.find(Boolean)?.close()
      expect([await isLocked(folder), readdirSync(folder)]).toEqual([false, []])
    }
  })

  it('writes nothing to the disk while it is held by another caller', async () => {
    const folder = createFolder()
    const lock = await tryLock(folder)
    WRITE_GUARDS.set(root, () => Promise.reject(new Error('a write')))
    const second = tryLock(folder).finally(() => (WRITE_GUARDS.delete(root), lock?.close()))
    await expect(second).resolves.toBeUndefined()
  })

  it('stays with a paused process, and ends with a killed one', async () => {
    const folder = createFolder()
    const holder = runWithLock(folder, "await tryLock(folder); console.log('held'); setInterval(() => {}, 1000)")
    await waitUntil('the lock is held', () => holder.output.includes('held'))
    await holder.pause()
    for (let i = 0; i < 600; i++) expect(await tryLock(folder)).toBeUndefined() // more than the socket's backlog
    await holder.kill()
    await (await tryLock(folder))?.close()
    expect(readdirSync(folder)).toEqual([])
  })

  it('excludes other processes', async () => {
    const script = `for (let turns = 0; turns < 100; ) {
      const lock = await tryLock(folder)
      if (lock === undefined) continue
      await fs.promises.mkdir(folder + '/inside').then(() => fs.promises.rmdir(folder + '/inside'))
      await lock.close()
      turns++
    }
    console.log('done')`
    const folder = createFolder()
    const processes = Array.from({ length: 4 }, () => runWithLock(folder, script))
    await Promise.all(processes.map(({ closed }) => closed))
    expect(processes.map(({ output }) => output)).toEqual(Array.from(processes, () => 'done\n'))
  })
})
