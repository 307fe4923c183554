import type { GenericSchema } from 'valibot'
import * as browse from '../../packages/agent/src/browse/requests.ts'
import { dnsQuery } from '../../packages/agent/src/dns/dns-routes.ts'
import * as node from '../../packages/agent/src/http/bodies.ts'
import * as map from '../../packages/agent/src/http/map-bodies.ts'
import * as store from '../../packages/agent/src/http/store-bodies.ts'
import { feedQuery } from '../../packages/agent/src/ui/feed-route.ts'

/** A route's inputs besides its path, and how it differs from a JSON route that needs a token. */
export interface Details {
  readonly query?: GenericSchema
  readonly body?: GenericSchema | 'bytes'
  readonly isOpen?: boolean
  /** Another status with the same body as 200. */
  readonly alsoStatus?: number
}

/**
 * One route. The response is the name of a type that `hearsay-agent` exports, or `bytes`. A name that ends with `Line`
 * stands for a stream of such lines.
 */
export type Operation = readonly [route: string, response: string, summary: string, details?: Details]

/** The routes under `/v1/hearsay/`, by tag. */
export const OPERATIONS: Readonly<Record<string, readonly Operation[]>> = {
  Membership: [
    ['GET members', 'MembersResponse', 'List the members'],
    ['GET feed', 'FeedResponse', 'Get the changes of the member list', { query: feedQuery }],
    ['POST bootstrap', 'BootstrapResponse', 'Start a cluster without waiting for the seeds'],
    ['POST join', 'JoinResponse', 'Join a cluster', { body: node.joinBody }],
    ['POST leave', 'LeaveResponse', 'Leave the cluster and stop the agent'],
    ['POST remove', 'RemoveResponse', 'Remove a failed member', { body: node.removeBody }],
    ['GET tags', 'TagsResponse', "Get the agent's tags"],
    ['PUT tags', 'TagsResponse', 'Replace all tags', { body: node.tagsBody }],
    ['PATCH tags', 'TagsResponse', 'Set and delete tags', { body: node.tagChangesBody }],
    ['GET rtt', 'RttResponse', 'Estimate the round-trip time between two members', { query: node.rttQuery }],
    ['GET coordinates', 'CoordinatesResponse', 'List the network coordinates'],
  ],
  Messages: [
    ['GET events', 'EventLine', 'Stream node events', { query: node.eventsQuery }],
    ['POST event', 'EventResponse', 'Send a user event', { body: node.eventBody }],
    ['POST publish', 'PublishResponse', 'Publish a message to a topic', { body: node.publishBody }],
    ['GET subscribe', 'TopicLine', 'Subscribe to a topic', { query: node.subscribeQuery }],
    ['POST test-message', 'PublishResponse', 'Send a test message to every member, for tracing'],
    ['GET topics', 'TopicsResponse', 'List the topics of all members', { query: browse.surveyQuery }],
    ['GET tail', 'TailLine', 'Sample the messages of a topic', { query: browse.tailQuery }],
    ['GET trace', 'TraceResponse', 'Trace how a message spread', { query: node.traceQuery }],
    ['POST query', 'QueryResponseLine', 'Send a query and stream the responses', { body: node.queryBody }],
    ['POST respond', 'RespondResponse', 'Respond to a query', { body: node.respondBody }],
  ],
  Stores: [
    ['GET cluster-stores', 'ClusterStoresResponse', 'List the stores of all members', { query: browse.surveyQuery }],
    ['GET stores', 'StoresResponse', 'List the stores'],
    ['GET store', 'EntryResponse', 'Read a key', { query: store.keyQuery }],
    ['PUT store', 'WriteResponse', 'Write a key', { body: store.setBody }],
    ['DELETE store', 'WriteResponse', 'Delete a key', { query: store.deleteQuery }],
    ['GET store/entries', 'EntryLine', 'Stream the entries with a prefix', { query: store.entriesQuery }],
    ['GET store/keys', 'KeyPageResponse', 'List one page of keys', { query: browse.storeKeysQuery }],
    ['GET store/value', 'StoreValueResponse', 'Preview the values of a key', { query: browse.storeValueQuery }],
    ['GET store/watch', 'ChangeLine', 'Stream changes', { query: store.watchQuery }],
    ['POST store/compare', 'DifferenceResponse', "Compare with another member's replica", { body: store.compareBody }],
    ['GET store/backup', 'bytes', 'Download a backup', { query: store.backupQuery }],
    ['POST store/restore', 'RestoreLine', 'Restore a backup', { query: store.restoreQuery, body: 'bytes' }],
    ['POST store/accept-data-loss', 'DataLossResponse', 'Accept an incomplete store', { body: store.dataLossBody }],
    ['GET store/quarantine', 'EntryLine', 'Stream the quarantined entries', { query: store.quarantineQuery }],
    ['POST store/quarantine/restore', 'QuarantineResponse', 'Restore quarantined keys', { body: store.quarantineBody }],
    ['POST store/quarantine/discard', 'QuarantineResponse', 'Discard quarantined keys', { body: store.quarantineBody }],
  ],
  Services: [
    ['GET services', 'ServicesResponse', 'List the services and the failing checks', { query: browse.servicesQuery }],
    ['GET service', 'ServiceResponse', "List a service's instances and checks", { query: browse.serviceQuery }],
  ],
  KV: [
    ['GET kv/keys', 'KvKeysResponse', 'List one page of keys', { query: browse.pageQuery }],
    ['GET kv', 'KvValueResponse', 'Preview the value of a key', { query: browse.kvKeyQuery }],
    ['PUT kv', 'KvChangeResponse', 'Write a key', { body: browse.kvSetBody }],
    ['DELETE kv', 'KvChangeResponse', 'Delete a key', { query: browse.kvDeleteQuery }],
    ['GET kv/sessions', 'SessionsResponse', 'List the sessions and their locks'],
    ['DELETE kv/session', 'KvChangeResponse', 'End a session and release its locks', { query: browse.sessionQuery }],
  ],
  Rings: [
    ['GET rings', 'RingsResponse', 'List the rings'],
    ['GET ring', 'RingResponse', 'Measure the balance and load of a ring', { query: node.ringQuery }],
    ['GET ring/owners', 'RingOwnersResponse', 'Find the owners of a key', { query: node.ownersQuery }],
  ],
  Maps: [
    ['GET maps', 'MapsResponse', 'List the sharded maps and their memory'],
    ['GET map/keys', 'MapKeysResponse', 'List the first or the largest keys', { query: map.mapKeysQuery }],
    [
      'GET map/imported',
      'MapImportedLine',
      'Stream the entries that an import has marked',
      { query: map.mapImportedQuery },
    ],
    ['GET map/entries', 'MapEntriesLine', 'Stream the keys with a prefix', { query: map.mapEntriesQuery }],
    ['GET map', 'MapValueResponse', 'Read a key', { query: map.mapKeyQuery }],
    ['PUT map', 'MapSetResponse', 'Write a key', { body: map.mapSetBody }],
    ['DELETE map', 'MapDeleteResponse', 'Delete a key', { query: map.mapKeyQuery }],
    ['GET map/backup', 'bytes', 'Download the backup of a sharded map', { query: store.mapBackupQuery }],
    ['POST map/restore', 'RestoreLine', 'Restore a sharded map', { query: store.mapRestoreQuery, body: 'bytes' }],
  ],
  Keys: [
    ['GET keys', 'KeysResponse', 'List the encryption keys of all members', { query: node.keysQuery }],
    ['POST keys/install', 'KeysResponse', 'Install a key', { query: node.keyChangeQuery, body: node.keyBody }],
    ['POST keys/use', 'KeysResponse', 'Encrypt with a key', { query: node.keyChangeQuery, body: node.keyBody }],
    ['POST keys/remove', 'KeysResponse', 'Remove a key', { query: node.keyChangeQuery, body: node.keyBody }],
    ['POST keys/rotate', 'RotationLine', 'Switch to a new key', { query: node.keyChangeQuery, body: node.rotateBody }],
    ['GET evidence', 'EvidenceResponse', 'List the proofs of equivocation and the revocations'],
    ['POST revoke', 'RevokeResponse', 'Submit a signed revocation', { body: node.revokeBody }],
  ],
  Alertmanager: [
    ['GET alertmanager/silences', 'SilencesResponse', 'List the silences'],
    ['GET alertmanager/alerts', 'AlertsResponse', 'List the notification log'],
  ],
  Diagnostics: [
    ['GET status', 'StatusResponse', 'Summarize the cluster'],
    ['GET info', 'InfoResponse', 'Describe the agent'],
    ['GET stats', 'StatsResponse', "Get the agent's counters"],
    ['GET why', 'WhyResponse', "Explain a member's status", { query: node.whyQuery }],
    ['GET quarantine', 'ReputationResponse', 'List the quarantined members and the scores'],
    ['POST quarantine', 'ReputationResponse', 'Quarantine, release or exempt a member', { body: node.quarantineBody }],
    ['GET dns', 'DnsResponse', 'Explain the answer to a DNS query', { query: dnsQuery }],
    ['GET views', 'ViewsResponse', 'Compare the views of all members'],
    ['GET view', 'ViewResponse', "Get one member's view", { query: node.viewQuery }],
    ['GET matrix', 'MatrixResponse', 'Get the statuses and round-trip times that members report for each other'],
    ['GET topology', 'TopologyResponse', 'List the recent probes between members'],
    ['GET doctor', 'DoctorResponse', 'Check the cluster for problems'],
    ['GET doctor/latest', 'LatestDoctorResponse', 'Get the latest checks, and repeat them if they are old'],
    ['POST doctor/latest', 'LatestDoctorResponse', 'Repeat the checks in the background'],
    ['GET probes', 'ProbesResponse', 'Get the last probe of each member'],
    ['GET debug', 'DebugResponse', 'Get settings, member histories and a diagnostic report'],
  ],
  Agent: [
    ['GET log-level', 'LogLevelResponse', 'Get the log level'],
    ['PUT log-level', 'LogLevelResponse', 'Set the log level', { body: node.logLevelBody }],
    ['POST config/reload', 'ReloadResponse', 'Reload the configuration'],
    ['GET health/live', 'LiveResponse', 'Check liveness', { isOpen: true }],
    ['GET health/ready', 'ReadyResponse', 'Check readiness', { isOpen: true, alsoStatus: 503 }],
    [
      'GET identity',
      'IdentityResponse',
      'Have the agent prove its tokens',
      { isOpen: true, query: node.identityQuery },
    ],
    ['POST session', 'SessionResponse', 'Get the session token'],
    ['DELETE session', 'Versioned', 'Revoke the session token'],
    ['POST read-only-token', 'SessionResponse', 'Get the read-only token'],
    ['GET openapi.json', 'OpenApiDocument', 'Get this document'],
  ],
}
