import { HearsayError, plural } from 'hearsay-common'
import type { ShardedMapRestoreOptions, ShardedMapRestoreResult } from './api.ts'
import type { MapBackupDetails } from './backup-records.ts'
import { FULL_ADVICE } from './findings.ts'
import { OUTCOMES, type Outcome, REASONS } from './restore-wire.ts'

/** The library's options `mode: 'overwrite'` and `force`, as the command names them. */
const OVERWRITE = '--overwrite'
const FORCE = '--force'

/** Counts the outcomes of a restore or an import, and explains what it has left out. */
export class RestoreReport {
  readonly #counts = Object.fromEntries(OUTCOMES.map((outcome) => [outcome, 0])) as Record<Outcome, number>
  readonly #map: string
  readonly #isImport: boolean
  readonly #options: ShardedMapRestoreOptions

  constructor(map: string, { kind }: MapBackupDetails, options: ShardedMapRestoreOptions) {
    this.#map = `sharded map "${map}"`
    this.#isImport = kind === 'import'
    this.#options = options
  }

  add(outcome: Outcome): void {
    this.#counts[outcome]++
  }

  /**
   * An import makes many passes, and so judges their results itself.
   * @throws {HearsayError} `ERR_STORE_FULL`; `ERR_REFUSED` if some keys need `force`, or if all were left out.
   */
  conclude(createdAt: number): ShardedMapRestoreResult {
    const { added, replaced, rewritten, deleted, unchanged, noted, ...others } = this.#counts
    const { expired, changed, removed, loggedOut, cleared, uncertain, full } = others
    const restored = added + replaced + rewritten
    const superseded = changed + removed + loggedOut + cleared + uncertain
    const explanation = this.#explain()
    const done = `${this.#map} ${this.#options.dryRun === true ? 'would restore' : 'has restored'} ${plural(restored, 'key')}`
    if (full > 0) throw new HearsayError('ERR_STORE_FULL', `${done}, and left out ${explanation}`)
    const hasFailed = uncertain > 0 || (restored + deleted === 0 && (superseded + expired > 0 || unchanged === 0))
    if (hasFailed && !this.#isImport) {
      const present = unchanged === 0 ? '' : `, already has ${unchanged}`
      const rest = explanation === '' ? 'the backup has only logouts' : `left out ${explanation}`
      throw new HearsayError('ERR_REFUSED', `${done}${present}, and ${rest}`)
    }
    const skipped = superseded + expired + unchanged + noted
    const leftOut = { expired, changed, removed, loggedOut, cleared, uncertain }
    return { restored, deleted, skipped, superseded, leftOut, explanation, createdAt }
  }

  #explain(): string {
    const overwrites = this.#options.mode === 'overwrite'
    const both = overwrites ? FORCE : `${OVERWRITE} and ${FORCE}`
    const exception = 'except sessions and one-time codes'
    const toAddRemoved = this.#isImport
      ? `${OVERWRITE} adds them, ${exception}`
      : `${OVERWRITE} adds them; sessions and one-time codes also need ${FORCE}, which may undo a forgotten logout`
    const reasons: Record<(typeof REASONS)[number], string> = {
      expired: 'that had expired',
      changed: `that had changed (${OVERWRITE} replaces them, ${exception})`,
      removed: `that had been deleted or evicted (${toAddRemoved})`,
      loggedOut: 'that a logout or the use of a one-time code had ended',
      cleared: `that clear() had ended (add them with ${both})`,
      uncertain: `that may have been lost or deleted, because their shards have removed keys since (${FORCE} adds them, and may undo deletions and logouts)`,
      full: `for which it has no room (${FULL_ADVICE}; then run this again)`,
    }
    const parts = REASONS.filter((reason) => this.#counts[reason] > 0)
    return parts.map((reason) => `${plural(this.#counts[reason], 'key')} ${reasons[reason]}`).join('; ')
  }
}
