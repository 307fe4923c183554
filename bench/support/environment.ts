import { DELAY_MS, runWithDelay } from './delayed-link.ts'
import { prepareRedis } from './redis.ts'

/** Runs a comparison with Redis. With `--delay MS`, it starts the benchmark again behind a delayed link. */
export async function runIn(flags: { delay: string }, measure: () => Promise<void>): Promise<void> {
  const delayMs = Number(flags.delay)
  if (!(delayMs >= 0 && delayMs <= 100)) throw new Error(`--delay must be from 0 to 100, got ${flags.delay}`)
  if (DELAY_MS === 0) prepareRedis() // once, and outside the delayed link's network namespace
  if (delayMs !== DELAY_MS) runWithDelay(delayMs, [process.execPath, ...process.argv.slice(1)])
  else {
    process.stdout.write(`Node.js ${process.versions.node}, ${delayMs} ms of one-way delay\n`)
    await measure()
  }
}
