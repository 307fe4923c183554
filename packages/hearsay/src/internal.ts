// `hearsay/internal`: what hearsay-agent and hearsay-lab share with the library, and users have no need for.
// Not a public API.

// Go's msgpack dialect and Serf's filters, for the agent's implementation of Serf's RPC protocol
export { COORDINATE, type CoordinateBody } from './codec/serf/bodies.ts'
export { coordinateBody } from './codec/serf/coordinates.ts'
export { compileExpression } from './features/serf/re2.ts'
export { assertWithinStepLimit } from './features/serf/tag-expression.ts'

// The diagnostic queries that every node answers, for `hearsay doctor`, `why` and `diff-views`
export { MAX_REPORTED, OPINION, REPORT, SURVEY, VIEW, viewRequest } from './features/diagnostics/responders.ts'
export { GROUPS, differingGroups, isRunning } from './features/diagnostics/view-digest.ts'

// The rings of a cluster, for `hearsay ring`
export { type RingDescription, type RingParticipant, describeRings } from './features/ring/describe.ts'
export { SHARD_COUNT, shardOf } from './features/ring/protocol/placement.ts'

// The topics of a cluster, for the dashboard
export { MAX_TOPIC_REPORTS, TOPICS_METHOD, type TopicReport } from './features/topics/topic-report.ts'

// Copies of the catalog and their validation, for the agent's Consul-compatible interfaces
export { loadLocalNodes, onReturn, ownEntries, withReservedRoom } from './features/catalog/catalog.ts'
export { decodeRecord, encodeRecord } from './features/catalog/entries.ts'
export { MAX_ENTRY_BYTES, MAX_STATE_BYTES } from './features/catalog/protocol/protocol.ts'
export { withSerfHealth } from './features/catalog/listing.ts'
export { toNode, toService } from './features/catalog/records.ts'
export { selectInstances } from './features/catalog/select.ts'
export { CatalogTable } from './features/catalog/table.ts'

// Validation of configuration files, requests and scenarios without starting a node
export { DEFAULT_LEAVE_TIMEOUT_MS } from './node/leave.ts'
export { DIALECTS } from './node/settings.ts'
export { type IdentityContents, checkIdentity, inspectIdentity } from './platform/identity.ts'
export { TRANSPORTS, checkNodeOptions } from './platform/options.ts'
export { planNode } from './plugins/plan-node.ts'
export { DELIVERIES, ORDERS, OVERFLOW_POLICIES } from './features/topics/topic-api.ts'
export { MAX_PAYLOAD_BYTES } from './features/topics/protocol/messages.ts'
export { validateStoreOptions } from './features/store/validate-options.ts'

// Backup files, which the CLI reads and writes on its own machine
export { writeBackupFile } from './features/store/backup-file.ts'
export { BackupDecoder } from './features/store/backup-format.ts'
export { hasValue } from './features/store/protocol/replica/record.ts'

// TLS files, for the agent's HTTPS port and its clients

// The budgets of the agent's ports

// Keyring files, which the agent keeps in its data directory
export { hashKey, readKeyHistory, readKeyringFile, writeKeyringFile } from './features/keys/keyring-file.ts'
export { parseKey } from './transport/keyring.ts'

// Runtime utilities
export { resolveCodec } from './plugin-api/codec.ts'
export { checkFolder } from './platform/storage/check-folder.ts'
export { LmdbStorage } from './platform/storage/lmdb-storage.ts'
export { createFolder } from './platform/storage/lmdb-file.ts'
export { TimerDriver } from './platform/timer-driver.ts'
export { openNode } from './platform/create-node.ts'
