import { badOption, ByteReader, checkOptions, escapeForTerminal, HearsayError } from 'hearsay-common'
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
import { MAP_BACKUP, type MapBackupDetails } from './backup-records.ts'
import type { MapRecord } from './map-record.ts'
import { MAX_COPIED_BYTES } from './protocol/entry.ts'
import { shardOf } from './protocol/shards.ts'
import { RestoreReport } from './restore-report.ts'
import { encodeRestore, MAX_RECORDS, OUTCOMES, type Outcome, RESTORE_METHOD } from './restore-wire.ts'
import { emptyUnlessFinal, type ScanOptions, type ScanRoute, scanPages } from './scan.ts'
import { SCANS } from './wire.ts'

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

type Subject = BackupSubject<MapBackupDetails, MapRecord>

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
        const codec = await new Owners(subject, route, 'backup', { signal }).codec()
        const details = { codec, kind: 'backup' } as const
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
    yield page.value.entries.map(({ key, label, uses, value, ttlMs, version, origin }) => {
      return { key, label, uses, value, expiresAt: readAt + ttlMs, version, origin }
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
  const { createdAt, details } = verified.header
  const owners = new Owners(subject, await run(() => access.route(signal)), details.kind, options)
  const codec = await run(() => owners.codec())
  if (details.kind !== 'import' && details.codec !== codec) {
    const problem = `${source.label} has the codec "${escapeForTerminal(details.codec)}", but sharded map "${subject.name}" has "${codec}"`
    throw badOption(`${problem}: restore it into a map with the same codec`)
  }
  const report = new RestoreReport(subject.name, details, options)
  await source.replay(verified, async (records) => {
    for (const batch of batchesOf(records))
      for (const [{ key }, change] of await run(() => owners.deliver(batch))) {
        report.add(change)
        const isChange = change === 'added' || change === 'replaced' || change === 'deleted'
        if (onChange !== undefined && isChange) await run(async () => await onChange({ key, change }))
      }
  })
  return report.conclude(createdAt)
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
  readonly #kind: MapBackupDetails['kind']

  constructor(subject: Subject, route: ScanRoute, kind: MapBackupDetails['kind'], options: ShardedMapRestoreOptions) {
    this.#kind = kind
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

  deliver(records: readonly MapRecord[]): Promise<Map<MapRecord, Exclude<Outcome, 'retry'>>> {
    const done = new Map<MapRecord, Exclude<Outcome, 'retry'>>()
    const send = async ([owner, own]: [string | undefined, MapRecord[]]): Promise<void> => {
      const answer = owner === undefined ? undefined : await this.#ask(owner, own)
      for (const [i, record] of own.entries()) {
        const outcome = OUTCOMES[answer?.outcomes[i] ?? -1] ?? 'retry'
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
      kind: this.#kind,
      records,
    })
    const limits = { signal, timeoutMs: DEFAULT_TIMEOUT_MS }
    const response = await route.call(owner, RESTORE_METHOD, request, limits).catch(emptyUnlessFinal)
    const reader = new ByteReader(response)
    if (reader.isAtEnd) return undefined
    const codec = reader.text('a codec').slice(0, 20)
    return { codec, outcomes: reader.rest() }
  }
}
