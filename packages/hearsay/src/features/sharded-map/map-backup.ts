import { badOption, ByteReader, checkOptions, escapeForTerminal, HearsayError, plural } from 'hearsay-common'
import { Waiters, withWaitLimits } from 'hearsay-common/io'
import type { Host } from '../../host/host.ts'
import {
  type BackupOptions,
  type BackupReader,
  type BackupResult,
  BackupSource,
  type BackupSubject,
  type BackupWriter,
  checkBackup,
  RESTORE_RULES,
  writeBackup,
} from '../backup/index.ts'
import { DEFAULT_TIMEOUT_MS } from '../ring/index.ts'
import type { ShardedMapRestoreOptions, ShardedMapRestoreResult } from './api.ts'
import { FORMS, IMPORT_MARK, MAP_BACKUP, type MapRecord } from './backup-records.ts'
import { CLEARS_KEYS, latestOf } from './clears.ts'
import { FULL_ADVICE } from './findings.ts'
import { MAX_COPIED_BYTES, USES } from './protocol/shard-copy.ts'
import { shardOf } from './protocol/shards.ts'
import {
  type Baseline,
  encodeRestore,
  MAX_RECORDS,
  OUTCOMES,
  type Outcome,
  RESTORE_METHOD,
  readBaseline,
} from './restore-wire.ts'
import { emptyUnlessFinal, type ScanOptions, type ScanRoute, scanPages } from './scan.ts'
import { NOTHING, SCANS } from './wire.ts'

/** A map as a backup or a restore sees it, from inside its ring or from outside. */
export interface MapAccess {
  readonly name: string
  readonly host: Host
  /** The map's handle, or else the node. The work stops when it closes. */
  readonly owner: {
    readonly isClosed: boolean
    once(event: 'close', listener: () => void): unknown
    off(event: 'close', listener: () => void): unknown
  }
  route(signal: AbortSignal | undefined): Promise<ScanRoute>
}

type Subject = BackupSubject<string, MapRecord>

/** Implements `map.backup()`. */
export async function writeMapBackup(
  access: MapAccess,
  target: string | BackupWriter,
  options: BackupOptions,
): Promise<BackupResult> {
  checkBackup(target, options)
  return whileOpen(access, (subject) =>
    writeBackup(subject, target, options, (signal) =>
      subject.pending.run(async () => {
        const limits = { signal, strictSince: options.force === true ? undefined : access.host.now() }
        const route = await access.route(signal)
        const owners = new Owners(subject, route, { signal })
        const details = [await owners.codec(), ...(await owners.findBaseline(CLEARS_KEYS))].join(' ')
        let expectedRecords = 0
        for await (const { count } of scanPages(route, SCANS.size, limits)) expectedRecords += count
        return { expectedRecords, details, pages: readRecords(subject, route, limits) }
      }, signal),
    ),
  )
}

async function* readRecords(
  { host, pending }: Subject,
  route: ScanRoute,
  options: ScanOptions,
): AsyncGenerator<MapRecord[]> {
  // A page may wait for a slow writer, which must not prolong its TTLs. Each round of requests starts here.
  let readAt = 0
  const placement: ScanRoute['placement'] = () => {
    readAt = host.wallClock()
    return route.placement()
  }
  const pages = scanPages({ ...route, placement }, SCANS.backup, options)
  for (;;) {
    const page = await pending.run(() => pages.next(), options.signal)
    if (page.done === true) return
    yield page.value.entries.map(({ key, value, use, ttlMs, version, origin, isLogout }) => {
      const form = isLogout ? FORMS.logout : FORMS.encoded
      return { key, form, value, use, expiresAt: readAt + ttlMs, version, origin }
    })
  }
}

/** Implements `map.restore()`. */
export async function restoreMapBackup(
  access: MapAccess,
  backup: string | BackupReader,
  given: ShardedMapRestoreOptions,
): Promise<ShardedMapRestoreResult> {
  checkOptions(given, { ...RESTORE_RULES, fromMap: 'string', force: 'boolean' })
  return whileOpen(access, (subject) =>
    withWaitLimits(subject.host, 'restore()', given, (signal) =>
      restore(access, subject, backup, { ...given, signal }),
    ),
  )
}

async function restore(
  access: MapAccess,
  subject: Subject,
  backup: string | BackupReader,
  options: ShardedMapRestoreOptions,
): Promise<ShardedMapRestoreResult> {
  const { signal, onChange, fromMap } = options
  const run = <T>(action: () => Promise<T>): Promise<T> => subject.pending.run(action, signal)
  const source = new BackupSource(subject, backup, options, fromMap)
  const verified = await source.verify(true)
  const { createdAt, details: written } = verified.header
  const isImport = written === '' || written.startsWith(IMPORT_MARK)
  const owners = new Owners(subject, await run(() => access.route(signal)), options, createdAt)
  const codec = await run(() => owners.codec())
  const [writtenCodec = '', ...seenClears] = written.split(' ')
  if (!isImport && writtenCodec !== codec) {
    const problem = `${source.label} has the codec "${escapeForTerminal(writtenCodec)}", but sharded map "${subject.name}" has "${codec}"`
    throw badOption(`${problem}: restore it into a map with the same codec`)
  }
  const receipts = isImport ? [`hearsay:restored ${written.slice(0, 100)}`] : CLEARS_KEYS
  if (written !== '') await run(() => owners.findBaseline(receipts, seenClears.map(Number)))
  const totals = { restored: 0, deleted: 0, skipped: 0, superseded: 0 }
  let tooMany = 0
  let uncertain = 0
  await source.replay(verified, async (records) => {
    for (const batch of batchesOf(records))
      for (const [{ key }, change] of await run(() => owners.deliver(batch))) {
        if (change === 'full') tooMany++
        else if (change === 'uncertain' && !isImport) uncertain++
        else if (change === 'skipped' || change === 'superseded' || change === 'uncertain') {
          totals.skipped++
          totals.superseded += Number(change !== 'skipped')
        } else {
          totals[change === 'deleted' ? change : 'restored']++
          if (onChange !== undefined && change !== 'rewritten') await run(async () => await onChange({ key, change }))
        }
      }
  })
  if (tooMany + uncertain === 0) return { ...totals, createdAt }
  if (tooMany === 0) {
    const done = `sharded map "${subject.name}" ${options.dryRun === true ? 'would restore' : 'has restored'} ${plural(totals.restored, 'key')}`
    const problem = `cannot determine whether ${uncertain} more were lost or deleted, because it has removed too many keys, was cleared, or cannot reach some members`
    const advice = 'to add them, which may undo some deletions and logouts, run this again with force (--force)'
    throw new HearsayError('ERR_REFUSED', `${done}, but ${problem}: ${advice}`)
  }
  const problem = `sharded map "${subject.name}" has room for ${plural(totals.restored, 'key')}, but not for ${tooMany} more`
  throw new HearsayError('ERR_STORE_FULL', `${problem}: ${FULL_ADVICE}; then run this again`)
}

function* batchesOf(records: readonly MapRecord[]): Generator<MapRecord[]> {
  let batch: MapRecord[] = []
  let bytes = 0
  for (const record of records) {
    bytes += record.value.length
    if (batch.push(record) < MAX_RECORDS && bytes < MAX_COPIED_BYTES) continue
    yield batch
    batch = []
    bytes = 0
  }
  if (batch.length > 0) yield batch
}

async function whileOpen<T>({ name, host, owner }: MapAccess, work: (subject: Subject) => Promise<T>): Promise<T> {
  const pending = new Waiters(host)
  const closed = (): HearsayError => new HearsayError('ERR_CLOSED', `sharded map "${name}" is closed`)
  const onClose = (): void => pending.close(closed())
  const assertOpen = (): void => {
    if (owner.isClosed) throw closed()
  }
  assertOpen()
  owner.once('close', onClose)
  try {
    return await work({ kind: MAP_BACKUP, name, host, pending, assertOpen })
  } finally {
    owner.off('close', onClose)
  }
}

/** Sends records to the owners of their keys, through moves and failovers. */
class Owners {
  readonly #subject: Subject
  readonly #route: ScanRoute
  readonly #options: ShardedMapRestoreOptions
  readonly #createdAt: number
  /** The baselines with which the owners have answered receipts. */
  readonly #answers: Baseline[] = []
  #baseline: Baseline | undefined

  constructor(subject: Subject, route: ScanRoute, options: ShardedMapRestoreOptions, createdAt = 0) {
    this.#createdAt = createdAt
    this.#subject = subject
    this.#route = route
    this.#options = options
  }

  /** Returns the name of the map's codec. It asks every owner, so that one which cannot restore is noticed in time. */
  codec(): Promise<string> {
    return this.#repeat(async () => {
      const owners = this.#route.placement()?.candidates ?? []
      const answers = await Promise.all(owners.map(({ name }) => this.#ask(name, [])))
      return answers.includes(undefined) ? undefined : answers[0]?.codec
    })
  }

  /**
   * Asks the owners of some receipts for the baseline of later requests. Returns the versions of their calls of `clear()`.
   * @param seen - The versions of the calls to leave out.
   */
  async findBaseline(keys: readonly string[], seen: readonly number[] = []): Promise<number[]> {
    const receipt = { form: FORMS.receipt, value: NOTHING, use: USES.kept, expiresAt: Infinity, version: 0, origin: 0 }
    await Promise.all(keys.map((key) => this.deliver([{ ...receipt, key }]))) // a response has only one baseline
    const since = Math.min(...this.#answers.map((answer) => answer.since))
    const clears = this.#answers.flatMap((answer) => answer.clears)
    this.#baseline = { since, clears: latestOf(clears.filter(({ version }) => !seen.includes(version))) }
    return clears.map(({ version }) => version)
  }

  deliver(records: readonly MapRecord[]): Promise<Map<MapRecord, Exclude<Outcome, 'retry'>>> {
    const done = new Map<MapRecord, Exclude<Outcome, 'retry'>>()
    const send = async ([owner, own]: [string | undefined, MapRecord[]]): Promise<void> => {
      const answer = owner === undefined ? undefined : await this.#ask(owner, own)
      for (const [i, record] of own.entries()) {
        const outcome = OUTCOMES[answer?.outcomes[i] ?? 0] ?? 'retry'
        if (outcome !== 'retry') done.set(record, outcome)
      }
    }
    return this.#repeat(async () => {
      const placement = this.#route.placement()
      const left = records.filter((record) => !done.has(record))
      await Promise.all(
        Array.from(
          Map.groupBy(left, ({ key }) => placement?.owner(shardOf(key))?.name),
          send,
        ),
      )
      return done.size === records.length ? done : undefined
    })
  }

  async #repeat<T>(attempt: () => Promise<T | undefined>): Promise<T> {
    const route = this.#route
    for (const deadline = route.now() + DEFAULT_TIMEOUT_MS; route.now() < deadline; await route.pause()) {
      const result = await attempt()
      if (result !== undefined) return result
      this.#options.signal?.throwIfAborted()
    }
    const problem = `not every owner of sharded map "${route.map}" has answered within ${DEFAULT_TIMEOUT_MS} ms`
    throw new HearsayError('ERR_TIMEOUT', problem)
  }

  async #ask(
    owner: string,
    records: readonly MapRecord[],
  ): Promise<{ codec: string; outcomes: Uint8Array } | undefined> {
    const route = this.#route
    const { signal, mode, force, dryRun } = this.#options
    const request = encodeRestore(route.map, {
      overwrites: mode === 'overwrite',
      isForced: force === true,
      isDryRun: dryRun === true,
      needsMerge: route.needsMerge(owner),
      sentAt: this.#subject.host.wallClock(),
      createdAt: this.#createdAt,
      baseline: this.#baseline,
      records,
    })
    const limits = { signal, timeoutMs: DEFAULT_TIMEOUT_MS }
    const response = await route.call(owner, RESTORE_METHOD, request, limits).catch((error: HearsayError) => {
      if (error.code !== 'ERR_NO_HANDLER') return emptyUnlessFinal(error)
      throw new HearsayError(
        'ERR_UNSUPPORTED',
        `${owner} runs a hearsay that cannot back up or restore a map: upgrade it`,
      )
    })
    const reader = new ByteReader(response)
    if (reader.isAtEnd) return undefined
    const codec = reader.text('a codec').slice(0, 20)
    const baseline = readBaseline(reader)
    if (baseline !== undefined) this.#answers.push(baseline)
    return { codec, outcomes: reader.rest() }
  }
}
