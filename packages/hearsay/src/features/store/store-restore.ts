import { checkOptions } from 'hearsay-common'
import { withWaitLimits } from 'hearsay-common/io'
import { runInTurns } from '../../plugin-api/turn.ts'
import {
  type BackupHeader,
  type BackupReader,
  BackupSource,
  RESTORE_RULES,
  type RestoreChange,
  type RestoreOptions,
  type RestoreResult,
  runStep,
} from '../backup/index.ts'
import type { OpenStore } from './open-store.ts'
import type { EncodedRecord } from './protocol/replica/record.ts'
import type { RestoreMode, RestoreOutcome } from './protocol/replica/replica-backups.ts'
import { subjectOf } from './store-backup.ts'
import { verifyBackup } from './strict-records.ts'

/** Runs one `store.restore()` call. */
export class StoreRestore<T> {
  readonly #store: OpenStore<T>
  readonly #source: string | BackupReader
  #options: RestoreOptions
  readonly #mode: RestoreMode
  readonly #totals = { restored: 0, deleted: 0, quarantined: 0, skipped: 0, superseded: 0 }

  /** @throws {HearsayError} `ERR_BAD_OPTION` */
  constructor(store: OpenStore<T>, source: string | BackupReader, options: RestoreOptions) {
    this.#options = checkOptions(options, { ...RESTORE_RULES, fromStore: 'string' })
    this.#store = store
    this.#source = source
    this.#mode = options.mode ?? 'merge'
  }

  run(): Promise<RestoreResult> {
    return withWaitLimits(this.#store.context.host, 'restore()', this.#options, (signal) => {
      this.#options = { ...this.#options, signal }
      return this.#run()
    })
  }

  async #run(): Promise<RestoreResult> {
    const store = this.#store
    const { backups } = store.replica
    const subject = subjectOf(store)
    const { signal, dryRun, fromStore } = this.#options
    const source = new BackupSource(subject, this.#source, this.#options, fromStore)
    const withCheckedSignatures = async (
      records: EncodedRecord[],
      { name }: BackupHeader<unknown>,
    ): Promise<readonly EncodedRecord[]> => {
      const signatures = this.#mode === 'merge' ? store.replica.signatures : undefined
      if (signatures === undefined) return records
      const steps = verifyBackup(records, signatures, { label: source.label, isSameStore: name === store.name })
      return runInTurns(subject.host, steps, () => runStep(subject, signal, async () => {}))
    }
    await this.#write([]) // fails early if the store rejects writes
    let newKeys = 0
    const verified = await source.verify(this.#mode === 'merge', async (page, header) => {
      const records = await withCheckedSignatures(page, header)
      newKeys = store.read(() => backups.checkLimits(records, this.#mode, newKeys))
    })
    const isMerge = this.#mode === 'merge' && dryRun !== true
    if (isMerge && newKeys > 0)
      await runStep(subject, signal, () => new Promise<void>((done) => store.read(() => backups.holdHistory(done))))
    backups.merges += Number(isMerge)
    try {
      await source.replay(verified, async (page, header) => this.#write(await withCheckedSignatures(page, header)))
    } finally {
      backups.merges -= Number(isMerge)
    }
    if (isMerge && source.selection === '' && verified.header.name === store.name) {
      await store.commit((callbacks) => backups.adoptHistory(verified.header.details, callbacks))
      if (!store.multiplexed.isCatchingUp) await store.markComplete()
    }
    return { ...this.#totals, createdAt: verified.header.createdAt }
  }

  async #write(records: readonly EncodedRecord[]): Promise<void> {
    const store = this.#store
    const { backups } = store.replica
    const { dryRun, onChange, signal } = this.#options
    const changes = store.read(() =>
      records.flatMap((record) => this.#count(record.key, backups.outcomeOf(record, this.#mode))),
    )
    if (dryRun !== true) await store.commit((callbacks) => backups.restore(records, this.#mode, callbacks))
    if (onChange === undefined) return
    for (const change of changes) {
      store.assertOpen()
      await store.pending.run(async () => await onChange(change), signal)
    }
  }

  /** Adds a key's outcome to the totals. Returns the changes that should be reported: one or none. */
  #count(key: string, change: RestoreOutcome): RestoreChange[] {
    if (change === 'superseded' || change === 'skipped') {
      this.#totals.skipped++
      this.#totals.superseded += Number(change === 'superseded')
      return []
    }
    this.#totals[change === 'deleted' || change === 'quarantined' ? change : 'restored']++
    return change === 'rewritten' ? [] : [{ key, change }]
  }
}
