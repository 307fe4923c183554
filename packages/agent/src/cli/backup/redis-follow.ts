import { setTimeout as sleep } from 'node:timers/promises'
import { formatDurationUnits, plural } from 'hearsay-common'
import { CliError, EXIT } from '../exit-codes.ts'
import { ImportRefusal } from './import-checks.ts'
import { printLine } from './import-report.ts'
import type { RedisCopier } from './redis-copier.ts'

/** The least pause between two passes. */
const PAUSE_MS = 1000
/** The longest pause after a failure. */
const MAX_BACKOFF_MS = 10_000
/** An unchanged failure is printed again after this time. */
const REMINDER_MS = 60_000

/**
 * Copies the changes of Redis until `interrupt` aborts, and then compares all keys once more. It waits for a Redis or a
 * cluster that fails, and catches up afterwards.
 *
 * @throws {CliError} If Redis seems to have lost its data, or if the last pass fails.
 */
export async function followRedis(
  copier: RedisCopier,
  interrupt: AbortSignal,
  pauseMs: number = PAUSE_MS,
): Promise<void> {
  let outage: Outage | undefined
  let waitMs = pauseMs
  while (await sleep(waitMs, true, { signal: interrupt }).catch(() => false)) {
    const startedAt = performance.now()
    try {
      const { imported, deleted } = await copier.copyChanges()
      if (outage !== undefined)
        printLine(`following Redis again: imported ${plural(imported, 'key')}, deleted ${deleted}`)
      outage = undefined
      // Without tracking, each pass reads all keys. That must not keep Redis busy.
      waitMs = Math.max(pauseMs, copier.isTracking ? 0 : performance.now() - startedAt)
    } catch (error) {
      if (!isTemporary(error)) throw error
      outage ??= new Outage()
      waitMs = Math.min(MAX_BACKOFF_MS, pauseMs * 2 ** outage.failures)
      outage.report(error.message)
    }
  }
  printLine('copying the last changes; press Ctrl-C again to stop at once')
  try {
    await copier.copyAll()
  } catch (error) {
    if (!isTemporary(error)) throw error
    throw new CliError(error.exitCode, `the last changes were not copied, so run this command again: ${error.message}`)
  }
}

/** The failures in a row. */
class Outage {
  failures = 0
  readonly #startedAt = performance.now()
  #printed = { problem: '', at: 0 }

  report(problem: string): void {
    const now = performance.now()
    const age =
      this.failures++ === 0 ? '' : ` for ${formatDurationUnits(1000 * Math.round((now - this.#startedAt) / 1000))}`
    if (problem === this.#printed.problem && now - this.#printed.at < REMINDER_MS) return
    this.#printed = { problem, at: now }
    printLine(`not following${age}, and trying again: ${problem}`)
  }
}

function isTemporary(error: unknown): error is CliError {
  return error instanceof CliError && !(error instanceof ImportRefusal) && error.exitCode !== EXIT.interrupted
}
