import { execFileSync } from 'node:child_process'
import { installNode } from '../../test/support/peers.ts'
import { integers } from '../topics/brokers/compare.ts'
import { DELAY_MS, runWithDelay } from './delayed-link.ts'
import { prepareRedis } from './redis.ts'

/**
 * Runs a comparison with Redis as the flags `--node MAJOR` and `--delay MS` say. If this process has another version of Node.js
 * or no delay, it starts the benchmark again.
 */
export async function runIn(
  flags: { node?: string | undefined; delay: string },
  measure: () => Promise<void>,
): Promise<void> {
  const delayMs = Number(flags.delay)
  if (!(delayMs >= 0 && delayMs <= 100)) throw new Error(`--delay must be from 0 to 100, got ${flags.delay}`)
  const major = Number.parseInt(process.versions.node, 10)
  const [wanted = major] = integers('node', flags.node === undefined ? [] : [flags.node], 20, 99)
  const args = process.argv.slice(1)
  if (wanted === major && DELAY_MS === 0) prepareRedis() // once, and outside the delayed link's network namespace
  if (wanted !== major)
    execFileSync(await installNode(wanted, AbortSignal.timeout(600_000)), args, { stdio: 'inherit' })
  else if (delayMs !== DELAY_MS) runWithDelay(delayMs, [process.execPath, ...args])
  else {
    process.stdout.write(`Node.js ${process.versions.node}, ${delayMs} ms of one-way delay\n`)
    await measure()
  }
}
