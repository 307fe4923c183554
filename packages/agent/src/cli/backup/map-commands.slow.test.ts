import { existsSync, mkdtempDisposableSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createNode } from 'hearsay'
import { shardedMap } from 'hearsay/plugins'
import { describe, expect, it } from 'vitest'
import { runCli } from '../../../../../test/support/run-cli.ts'
import { createAgent } from '../../index.ts'

describe('hearsay map backup and restore', () => {
  it('save a running map, refuse a truncated file, and overwrite only when asked', async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'hearsay-map-backup-'))
    await using agent = await createAgent({ name: 'agent', bind: '127.0.0.1:0', http: '127.0.0.1:0' })
    const options = { bind: '127.0.0.1:0', join: agent.node.address, plugins: [shardedMap()] } as const
    await using first = await createNode({ ...options, name: 'first' })
    await using second = await createNode({ ...options, name: 'second' })
    const plans = first.shardedMap('plans')
    const copy = second.shardedMap('copy')
    await Promise.all([plans.ready(), second.shardedMap('plans').ready(), copy.ready()])
    await Promise.all(Array.from({ length: 3000 }, (_, i) => plans.set(`user/${i}`, { seats: i }, { ttlMs: 600_000 })))
    const run = (...args: string[]) => runCli(['map', ...args, '--http', agent.httpAddress as string])
    const file = join(folder.path, 'plans.backup')

    const saved = await run('backup', 'plans', file)
    expect(saved).toEqual({
      code: 0,
      stdout: `map\tplans\nkeys\t3000\ntombstones\t0\nbytes\t${statSync(file).size}\n`,
      stderr: '',
    })
    expect(await run('backup', 'plan', `${file}.2`)).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('copy, plans'),
    })
    expect(existsSync(`${file}.2`)).toBe(false)
    expect(await run('backup', 'copy', file)).toMatchObject({
      code: 6,
      stderr: expect.stringContaining('the map has no keys'),
    })

    writeFileSync(`${file}.cut`, readFileSync(file).subarray(0, -1))
    const truncated = await run('restore', 'copy', `${file}.cut`, '--from-map', 'plans')
    expect([truncated.code, truncated.stderr, await copy.size()]).toEqual([
      1,
      expect.stringContaining('is truncated'),
      0,
    ])
    expect(await run('restore', 'copy', file, '--from-map', 'plans')).toEqual({
      code: 0,
      stdout: 'restored\t3000\ndeleted\t0\nskipped\t0\n',
      stderr: '',
    })
    expect(await copy.getEntry('user/7')).toMatchObject({ value: { seats: 7 }, ttlMs: expect.closeTo(550_000, -5.1) })

    await Promise.all([plans.delete('user/1'), plans.set('user/2', 'new')])
    expect(await run('restore', 'plans', file)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(
        /restored 0 keys, already has 2998, and left out 1 key that had changed \(--overwrite/,
      ),
    })
    expect((await run('restore', 'plans', file, '--overwrite', '--key', 'user/1', '--dry-run')).stdout).toBe(
      'added\tuser/1\n',
    )
    expect(await plans.get('user/1')).toBeUndefined()
    expect((await run('restore', 'plans', file, '--overwrite', '--key', 'user/1')).code).toBe(0)
    expect(await plans.getMany(['user/1', 'user/2'])).toEqual([{ seats: 1 }, 'new'])
  }, 60_000)
})
