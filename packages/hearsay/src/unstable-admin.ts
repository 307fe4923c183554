/**
 * Helpers for `hearsay-agent`. They validate configuration, access a node's files, run diagnostic queries and keep
 * copies of the catalog. **Unstable:** any release may change or remove them.
 */
import { randomInt } from 'node:crypto'
import { NODE_FILES } from 'hearsay-common/node'
import { MAX_ENTRY_BYTES, MAX_STATE_BYTES } from './features/catalog/protocol/protocol.ts'
import { MAX_REPORTED, OPINION, REPORT, SURVEY, VIEW } from './features/diagnostics/responders.ts'
import { GROUPS } from './features/diagnostics/view-digest.ts'
import { findDefaultKeyring, saveConfiguration } from './features/keys/default-keyring.ts'
import { readKeyringFile } from './features/keys/keyring-file.ts'
import { PARTITION_DEFAULTS } from './features/partition/protocol/options.ts'
import { REPUTATION_DEFAULTS } from './features/reputation/protocol/options.ts'
import { SHARD_COUNT } from './core/placement.ts'
import {
  BackupDecoder,
  type BackupKind,
  type BackupRecord,
  type BackupResult,
  writeBackupFile,
} from './features/backup/index.ts'
import { MAP_BACKUP } from './features/sharded-map/backup-records.ts'
import { STORE_DEFAULTS } from './features/store/protocol/replica/options.ts'
import { STORE_BACKUP } from './features/store/index.ts'
import type { OpenStoreOptions } from './features/store/store-api.ts'
import { validateStoreOptions } from './features/store/validate-options.ts'
import { MAX_PAYLOAD_BYTES } from './features/topics/protocol/messages.ts'
import { RETENTION_DEFAULTS } from './features/topics/protocol/options.ts'
import { DELIVERIES, ORDERS, OVERFLOW_POLICIES } from './features/topics/topic-api.ts'
import { MAX_TOPIC_REPORTS, TOPICS_METHOD } from './features/topics/topic-report.ts'
import { ACCRUAL_DEFAULTS } from './membership/detection/phi/evidence/options.ts'
import { SERF_DEFAULTS } from './membership/serf/options.ts'
import { DEFAULT_LEAVE_TIMEOUT_MS } from './node/leave.ts'
import type { AnyPlugin } from './node/plugin.ts'
import { DIALECTS } from './node/settings.ts'
import { checkIdentity } from './platform/identity.ts'
import { checkNodeOptions, type NodeOptions, TRANSPORTS } from './platform/options.ts'
import { parseKey } from './transport/keyring.ts'
import { STORM_DEFAULTS } from './transport/storm-api.ts'

export { type Metric, nodeMetrics } from './adapters/metrics/node-metrics.ts'
export type { MetricLabels } from './adapters/metrics/family.ts'
export { type MetricObservations, observeMetrics, type OpenTelemetryMeter } from './adapters/opentelemetry/metrics.ts'
export { catalogHooks, checkWeight } from './features/catalog/catalog.ts'
export { decodeRecord, encodeRecord } from './features/catalog/entries.ts'
export { withSerfHealth } from './features/catalog/listing.ts'
export { weightOf } from './features/catalog/protocol/owner-state.ts'
export { toNode, toService } from './features/catalog/records.ts'
export { selectInstances } from './features/catalog/select.ts'
export { CatalogTable } from './features/catalog/table.ts'
export { viewRequest } from './features/diagnostics/responders.ts'
export { differingGroups, isRunning } from './features/diagnostics/view-digest.ts'
export { describeRings, type RingDescription, type RingParticipant } from './features/ring/describe.ts'
export { shardOf } from './core/placement.ts'
export { compileExpression } from './features/serf/re2.ts'
export { ExpressionBudget } from './features/serf/expression-budget.ts'
export type { MapRecord } from './features/sharded-map/map-record.ts'
export { JITTER_MS } from './features/sharded-map/import-rules.ts'
export {
  AmbiguousLayoutError,
  type ImportSettings,
  type RedisLayout,
  type RedisValue,
} from './adapters/import/format.ts'
export { REDIS_FORMATS, type RedisFormatName } from './adapters/import/formats.ts'
export { MapImport, type MarkedEntry } from './adapters/import/map-import.ts'
export {
  backUpMap,
  deleteMapKey,
  findMap,
  holdersOf,
  type MapValue,
  readMapKey,
  restoreMap,
  scanMap,
  writeMapKey,
} from './features/sharded-map/inspect.ts'
export type { EntryClass, ImportMark, Label } from './features/sharded-map/protocol/label.ts'
export type { ScannedEntry, ScanOptions } from './features/sharded-map/scan.ts'
export type { TopicReport } from './features/topics/topic-report.ts'
export { distance } from './membership/coordinates/coordinate.ts'
export { lookUpHost, nameServerFindings, socketLookup } from './platform/discovery/look-up-host.ts'
export { type IdentityContents, inspectIdentity } from './platform/identity.ts'
export { checkFolder } from './platform/storage/check-folder.ts'
export { type DiskMonitor, diskMonitor } from './plugin-api/disk-monitor.ts'

// The types of the values that the agent serves
export type {
  BackupProgress,
  BackupReader,
  BackupWriter,
  KeySelection,
  RestoreChange,
} from './features/backup/index.ts'
export type {
  CatalogNode,
  CatalogResource,
  ExternalNode,
  HealthCheck,
  NodeDescription,
} from './features/catalog/api.ts'
export type { SeedState } from './features/diagnostics/diagnosis.ts'
export type { HistoryEntry, MemberHistory, PhiCurve, ProbeFailure } from './features/diagnostics/history-api.ts'
export type { DatacenterImport } from './features/federation/api.ts'
export type { KeyChange, RetiringKeys, RotationStep } from './features/keys/key-api.ts'
export type { BrokenLink } from './features/partition/protocol/events.ts'
export type { ReputationReport } from './features/reputation/api.ts'
export type { RemoveOptions } from './features/serf/serf-api.ts'
export type { KeyDifference, LastWrite } from './features/store/protocol/replica/comparison.ts'
export type { ComparisonInfo, WriteAckOptions } from './features/store/store-api.ts'
export type {
  StrongChange,
  StrongGuard,
  StrongOperation,
  StrongRange,
  StrongSnapshot,
} from './features/strong-store/api.ts'
export type { BroadcastStats, Delivery, OrderName, OverflowPolicy } from './features/topics/topic-api.ts'
export type { MessageArrival, TraceOptions } from './features/topics/tracing.ts'
export type { MessageTotals } from './transport/message-counts.ts'
export type { StormSource } from './transport/storm-api.ts'

/** The default settings of each feature. The defaults of the SWIM membership protocol are in `PROFILES`. */
export const DEFAULTS: {
  readonly accrual: typeof ACCRUAL_DEFAULTS
  readonly leaveTimeoutMs: number
  readonly partition: typeof PARTITION_DEFAULTS
  readonly reputation: typeof REPUTATION_DEFAULTS
  readonly retention: typeof RETENTION_DEFAULTS
  readonly serf: typeof SERF_DEFAULTS
  readonly store: typeof STORE_DEFAULTS
  readonly storm: typeof STORM_DEFAULTS
} = {
  accrual: ACCRUAL_DEFAULTS,
  leaveTimeoutMs: DEFAULT_LEAVE_TIMEOUT_MS,
  partition: PARTITION_DEFAULTS,
  reputation: REPUTATION_DEFAULTS,
  retention: RETENTION_DEFAULTS,
  serf: SERF_DEFAULTS,
  store: STORE_DEFAULTS,
  storm: STORM_DEFAULTS,
}

/** For each option that has a fixed set of choices, the allowed values. */
export const CHOICES: {
  readonly dialect: typeof DIALECTS
  readonly transport: typeof TRANSPORTS
  readonly delivery: typeof DELIVERIES
  readonly order: typeof ORDERS
  readonly overflow: typeof OVERFLOW_POLICIES
} = { dialect: DIALECTS, transport: TRANSPORTS, delivery: DELIVERIES, order: ORDERS, overflow: OVERFLOW_POLICIES }

/** Fixed limits that cannot be configured. */
export const LIMITS: {
  /** The maximum payload size of a topic message, in bytes. */
  readonly messageBytes: number
  /** The maximum size of one service or node entry in the catalog, in bytes. */
  readonly catalogEntryBytes: number
  /** The maximum total size of one member's catalog entries, in bytes. */
  readonly catalogBytes: number
  /** The maximum number of shards in a ring. */
  readonly shards: number
} = {
  messageBytes: MAX_PAYLOAD_BYTES,
  catalogEntryBytes: MAX_ENTRY_BYTES,
  catalogBytes: MAX_STATE_BYTES,
  shards: SHARD_COUNT,
}

/**
 * The names of the built-in diagnostic queries (`node.diagnosis.ask()`) and request methods. Every node supports them.
 * The answers are JSON.
 */
export const DIAGNOSTICS: {
  /** The query that returns a node's status and a digest of its member list. The digest has `viewGroups` parts. */
  readonly survey: typeof SURVEY
  /** The query that fetches one page of a node's member list. Build its payload with {@link viewRequest}. */
  readonly view: typeof VIEW
  readonly viewGroups: number
  /** The query that asks a node what it has recorded about one member. The payload is that member's name. */
  readonly opinion: typeof OPINION
  /**
   * The request method that returns a node's latest probe results. The payload is a JSON array of up to `maxMembers`
   * member names.
   */
  readonly members: string
  readonly maxMembers: number
  /**
   * The name of the RPC method for topic reports. The method returns up to `maxTopics` {@link TopicReport}s. Its
   * request payload is a topic name, or empty for all topics.
   */
  readonly topics: string
  readonly maxTopics: number
} = {
  survey: SURVEY,
  view: VIEW,
  viewGroups: GROUPS,
  opinion: OPINION,
  members: REPORT,
  maxMembers: MAX_REPORTED,
  topics: TOPICS_METHOD,
  maxTopics: MAX_TOPIC_REPORTS,
}

/**
 * Validates a node's options and its stores' options, without binding a port.
 *
 * @throws {HearsayError} The same errors that `createNode()` and `node.store()` throw for these options.
 * @example
 * checkConfiguration({ name: 'web-1' }, { inventory: { periodMs: 500 } })
 */
export function checkConfiguration(
  options: NodeOptions<readonly AnyPlugin[]>,
  stores: Readonly<Record<string, OpenStoreOptions>> = {},
): void {
  checkIdentity(checkNodeOptions(options).plan.settings)
  for (const [name, store] of Object.entries(stores)) validateStoreOptions(name, store, options.partition)
}

/**
 * Reads a node's keyring file, which uses Serf's format.
 *
 * @returns The keys, starting with the primary key. `keys` is empty if the file does not exist.
 * @throws {HearsayError} `ERR_BAD_KEY` or `ERR_FILE`.
 * @example
 * const { keys } = readKeyring('keyring.json')
 */
export function readKeyring(path: string): { keys: readonly Uint8Array[] } {
  return { keys: readKeyringFile(NODE_FILES, path) ?? [] }
}

/**
 * Reconciles the configured keys with the keyring in a data directory. Only `save()` writes.
 *
 * @returns The keys to start with, their file, and a warning if the latest saved keys are not used. `undefined`
 *   without a directory or a key.
 * @throws {HearsayError} `ERR_BAD_KEY` or `ERR_FILE`.
 * @example
 * await findKeyring('data', '.keyring', key)?.save()
 */
export function findKeyring(
  dataDir: string | undefined,
  name: string,
  key: NodeOptions['key'],
): { path: string; keys: readonly Uint8Array[]; warning: string | undefined; save(): Promise<void> } | undefined {
  const configured = [key ?? []].flat().map((each) => parseKey(each))
  if (dataDir === undefined || configured.length === 0) return undefined
  const found = findDefaultKeyring(NODE_FILES, NODE_FILES.resolve(dataDir), name, configured)
  return { ...found, save: () => saveConfiguration({ files: NODE_FILES, port: 0 }, found) }
}

/**
 * Saves the backup of a store or a map from a stream. The backup is verified as it arrives, and gets its final file name only if it is
 * complete.
 *
 * @param options - `noun` says what was backed up. `force` allows an empty backup to replace a non-empty one.
 *   `onProgress` receives a fraction from 0 to 1.
 * @throws {HearsayError} `ERR_CORRUPT`, `ERR_REFUSED`, `ERR_DISK_FULL` or `ERR_FILE`.
 * @example
 * const chunks: Uint8Array[] = []
 * await store.backup(async (chunk) => void chunks.push(chunk.slice()))
 * await saveBackup('stock.backup', chunks)
 */
export function saveBackup(
  path: string,
  source: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  {
    noun = 'store',
    force,
    onProgress,
  }: {
    readonly noun?: 'store' | 'map'
    readonly force?: boolean | undefined
    readonly onProgress?: (done: number) => void
  } = {},
): Promise<BackupResult & { name: string }> {
  const kind: BackupKind<unknown, BackupRecord> = noun === 'store' ? STORE_BACKUP : MAP_BACKUP
  const chunks = (async function* () {
    yield* source
  })()
  return writeBackupFile(kind, NODE_FILES, { path, id: randomInt(2 ** 32), force }, async (write) => {
    const counts = { keys: 0, tombstones: 0, bytes: 0 }
    const decoder = new BackupDecoder(
      kind,
      async () => {
        const next = await chunks.next()
        if (next.done === true) return undefined
        counts.bytes += next.value.length
        await write(next.value)
        return next.value
      },
      `the backup for ${path}`,
    )
    const { name, expectedRecords } = await decoder.header()
    for (let page = await decoder.page(); page !== undefined; page = await decoder.page()) {
      for (const record of page) counts[kind.hasValue(record) ? 'keys' : 'tombstones']++
      onProgress?.((counts.keys + counts.tombstones) / Math.max(1, expectedRecords))
    }
    return { name, ...counts }
  }).finally(() => chunks.return(undefined))
}

export { readContact, readGeneratedKey, readRunningProcesses, readSavedKeys } from './platform/data-dir-reader.ts'
export { isLocked, tryLock } from './platform/storage/folder-lock.ts'
export type { NodeContact } from './plugin-api/data-directory.ts'
export { folderGuard } from './plugin-api/durable-folder.ts'
