/**
 * `npm run bench -- map-backup`: one of three members backs up an encrypted map with 200-byte values, while all of them
 * send requests. A backup should add under 50 MB to any member, and delay no request by more than 50 ms. The first row
 * has the same requests without a backup. Options: `--keys N` and `--rounds N`.
 */
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { ForkedProcess } from '../support/forked-process.ts'
import type { Command, Result } from './backup-process.ts'

const SCRIPT = fileURLToPath(new URL('backup-process.js', import.meta.url))
const { values } = parseArgs({
  options: { keys: { type: 'string', default: '1000000' }, rounds: { type: 'string', default: '3' } },
})
const count = Math.ceil(Number(values.keys) / 3)
const members = [0, 1, 2].map(() => new ForkedProcess<Command, Result>(SCRIPT))
const first = members[0] as ForkedProcess<Command, Result>
const folder = mkdtempDisposableSync(join(tmpdir(), 'hearsay-bench-'))
const path = join(folder.path, 'bench.backup')

try {
  let address: string | undefined
  for (const member of members) ({ address } = await member.request({ type: 'start', address }))
  await Promise.all(members.map((member, i) => member.request({ type: 'fill', from: i * count, count })))
  await measure('no backup', () => sleep(5000, {}))
  for (let round = 0; round < Number(values.rounds); round++)
    await measure('backup', () => first.request({ type: 'backup', path }))
  await first.request({ type: 'clear' })
  await measure('restore', () => first.request({ type: 'restore', path }))
} finally {
  await Promise.all(members.map((member) => member.kill()))
  folder.remove()
}

async function measure(label: string, work: () => Promise<Result>): Promise<void> {
  await Promise.all(members.map((member) => member.request({ type: 'watch' })))
  const startedAt = performance.now()
  const { keys = 0 } = await work()
  const seconds = (performance.now() - startedAt) / 1000
  const results = await Promise.all(members.map((member) => member.request({ type: 'report' })))
  const each = (figure: 'addedMB' | 'slowestMs' | 'turnMs'): string =>
    results.map((result) => result[figure]?.toFixed(0)).join(', ')
  const figures = `added ${each('addedMB')} MB; slowest request ${each('slowestMs')} ms; longest turn ${each('turnMs')} ms of CPU`
  process.stdout.write(`${label}: ${keys} keys in ${seconds.toFixed(1)} s; ${figures}\n`)
}
