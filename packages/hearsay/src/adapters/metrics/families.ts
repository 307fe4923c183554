import { createHash } from 'node:crypto'
import { isRunning } from '../../features/diagnostics/index.ts'
import type { RingStats } from '../../features/ring/index.ts'
import type { BroadcastStats } from '../../features/topics/index.ts'
import type { Member, MemberStatus } from '../../node/api.ts'
import { VERSION } from '../../node/version.ts'
import type { MessageTotals } from '../../transport/message-counts.ts'
import { type HistogramFamily, type MetricLabels, type MetricFamily, unlabeled } from './family.ts'
import { FEDERATION_FAMILIES } from './federation.ts'

const STATUSES: readonly MemberStatus[] = ['alive', 'suspect', 'leaving', 'left', 'failed']

/** A node's gauges and counters. */
export const FAMILIES: readonly MetricFamily[] = [
  gauge('build_info', 'Always 1; the version is a label.', () => [[{ version: VERSION }, 1]]),
  gauge('members', 'Members known to this node, including itself, by state.', ({ members }) =>
    STATUSES.map((state) => [{ state }, members.filter(({ status }) => status === state).length]),
  ),
  unlabeled('gauge', 'health_score', 'Lifeguard health score of this node; 0 is healthy.', ({ health }) => health),
  unlabeled(
    'gauge',
    'incarnation',
    'Incarnation number of this node; increases with each refutation.',
    ({ incarnation }) => incarnation,
  ),
  gauge(
    'view_digest',
    'Digest of the live members in this node’s view; different values mean that nodes disagree.',
    (snapshot) => [[{}, viewDigest(snapshot.members)]],
  ),
  counter('state_changes_total', 'Member state transitions seen by this node.', ({ changes }) =>
    changes.all.map(({ from, to, count }) => [{ from, to }, count]),
  ),
  counter('false_positives_total', 'Suspected members that refuted the suspicion.', ({ changes }) => [
    [{}, changes.count('suspect', 'alive')],
  ]),
  unlabeled('counter', 'suspicions_total', 'Suspicions raised by this node.', ({ suspicions }) => suspicions),
  unlabeled(
    'counter',
    'refutations_total',
    'Suspicions about this node that it refuted.',
    ({ refutations }) => refutations,
  ),
  unlabeled('counter', 'probes_total', 'Probes started by this node.', ({ probes }) => probes),
  unlabeled('counter', 'probes_failed_total', 'Probes that received no ack.', ({ failedProbes }) => failedProbes),
  counter('messages_sent_total', 'Messages sent, by type and transport.', ({ stats }) => byType(stats.messagesSent)),
  counter('messages_received_total', 'Messages received, by type and transport.', ({ stats }) =>
    byType(stats.messagesReceived),
  ),
  gauge('finding', 'Always 1 for each lasting fault that “hearsay doctor” reports on this node.', ({ findings }) =>
    [...new Set(findings.map(({ code }) => code))].map((code) => [{ code }, 1]),
  ),
  // Every node has the whole catalog, so a series for each healthy service would multiply with the cluster's size.
  gauge('service_critical_ratio', 'Share of a service’s instances that are critical, if any is.', ({ catalog }) =>
    [...(catalog?.services().keys() ?? [])].flatMap((service) => {
      const instances = catalog?.instances(service) ?? []
      const critical = instances.filter(({ status }) => status === 'critical').length
      return critical === 0 ? [] : [[{ service }, critical / instances.length]]
    }),
  ),
  unlabeled('counter', 'packets_sent_total', 'Packets sent over UDP and TCP.', ({ packetsSent }) => packetsSent),
  unlabeled('counter', 'packets_received_total', 'Packets received.', ({ packetsReceived }) => packetsReceived),
  unlabeled('counter', 'sent_bytes_total', 'Bytes sent, excluding network headers.', ({ bytesSent }) => bytesSent),
  unlabeled(
    'counter',
    'received_bytes_total',
    'Bytes received, excluding network headers.',
    ({ bytesReceived }) => bytesReceived,
  ),
  unlabeled(
    'counter',
    'streams_rejected_total',
    'Connections rejected at the limit.',
    ({ streamsRejected }) => streamsRejected,
  ),
  gauge('relayed_connections', 'Always 1 for each member that this node reaches only through others.', ({ stats }) =>
    stats.relayed.map(({ member, via }) => [{ member, via: via.join(',') }, 1]),
  ),
  unlabeled(
    'counter',
    'relayed_bytes_total',
    'Bytes forwarded between members that cannot reach each other.',
    ({ bytesRelayed }) => bytesRelayed,
  ),
  counter('messages_unsent_total', 'Messages that could not be sent, by reason.', ({ stats }) =>
    Object.entries(stats.unsent).map(([reason, count]) => [{ reason }, count]),
  ),
  counter('packets_dropped_total', 'Incoming packets dropped, by reason.', ({ stats }) =>
    Object.entries(stats.dropped).map(([reason, count]) => [{ reason }, count]),
  ),
  unlabeled(
    'counter',
    'decrypt_failures_total',
    'Incoming packets that no installed key could decrypt.',
    ({ dropped }) => dropped['ERR_WRONG_KEY'] ?? 0,
  ),
  gauge('keyring_keys', 'Encryption keys installed on this node; 0 without encryption.', ({ keys }) => [[{}, keys]]),
  gauge(
    'key_usage_ratio',
    'Estimated share of the messages that are safe under the primary key that were sent.',
    ({ keyUsage }) => [[{ pool: 'lan' }, keyUsage]],
  ),
  gauge('certificate_expiry_timestamp_seconds', 'Expiry of this node’s TLS certificate, in Unix time.', ({ stats }) =>
    stats.certificateExpiresAt === undefined ? [] : [[{}, stats.certificateExpiresAt / 1000]],
  ),
  unlabeled(
    'gauge',
    'broadcast_queue_messages',
    'Messages waiting in the gossip queue.',
    ({ queuedBroadcasts }) => queuedBroadcasts,
  ),
  unlabeled(
    'gauge',
    'eventloop_lag_seconds',
    'Maximum recent event loop lag.',
    ({ eventLoopLagMs }) => eventLoopLagMs / 1000,
  ),
  unlabeled('gauge', 'storm_active', 'Whether this node is overloaded by received messages: 1 or 0.', ({ storm }) =>
    Number(storm.isActive),
  ),
  unlabeled('counter', 'storms_total', 'Storms that have started on this node.', ({ storm }) => storm.count),
  unlabeled('counter', 'storm_shed_total', 'Packets and messages shed because of overload.', ({ storm }) => storm.shed),
  gauge(
    'storm_sender_messages_per_second',
    'Message rates of the top five senders, during a storm.',
    ({ stats: { storm } }) => (storm.isActive ? storm.senders.map(({ name, rate }) => [{ sender: name }, rate]) : []),
  ),
  gauge(
    'storm_type_messages_per_second',
    'Message rates of the top five types, during a storm.',
    ({ stats: { storm } }) => (storm.isActive ? storm.types.map(({ name, rate }) => [{ type: name }, rate]) : []),
  ),
  topicCounter('topic_messages_delivered_total', 'Topic messages delivered.', ({ delivered }) => delivered),
  topicCounter('topic_messages_repaired_total', 'Topic messages recovered by repair.', ({ repaired }) => repaired),
  topicCounter('topic_messages_lost_total', 'Topic messages lost because no peer retained them.', ({ lost }) => lost),
  topicCounter(
    'topic_messages_missed_total',
    'Topic messages dropped for slow local subscribers.',
    ({ missed }) => missed,
  ),
  gauge('may_write', 'Whether this node accepts writes: 1 or 0.', ({ partition }) =>
    partition === undefined ? [] : [[{}, partition.mayWrite ? 1 : 0]],
  ),
  gauge('members_missing', 'Members of the agreed membership that are unreachable.', ({ partition }) =>
    partition === undefined ? [] : [[{}, partition.view.missing.length]],
  ),
  gauge('ring_owners', 'Members that own keys, by ring.', byRing('owners'), Math.min),
  counter('ring_requests_total', 'Requests that this node has made, by ring.', byRing('requests')),
  counter('ring_requests_failed_total', 'Requests of this node that have failed, by ring.', byRing('failed')),
  counter('ring_keys_sent_total', 'Keys that this node has handed over, by ring.', byRing('keysSent')),
  gauge('ring_keys', 'Keys that this node owns, by ring. Only the ring of a sharded map counts them.', byRing('keys')),
  gauge('ring_backup_keys', 'Keys of other members that this node has a copy of, by ring.', byRing('backupKeys')),
  gauge(
    'ring_keys_without_backup',
    'Keys of this node that have fewer backups than they should, by ring.',
    byRing('keysWithoutBackup'),
  ),
  gauge('ring_bytes', 'Approximate memory of this node’s keys and backups, by ring.', byRing('bytes')),
  gauge('ring_budget_bytes', 'The memory budget of a sharded map on this node, by ring.', byRing('budgetBytes')),
  gauge(
    'ring_budget_used_bytes',
    'The part of that budget that keys, used sessions and counts take, in all maps that share it, by ring.',
    byRing('budgetUsedBytes'),
  ),
  counter(
    'ring_evicted_unused_total',
    'Entries that a full map has evicted before any read, by ring.',
    byRing('evictedUnused'),
  ),
  counter(
    'ring_evicted_used_total',
    'Entries that a full map has evicted after a read, by ring.',
    byRing('evictedUsed'),
  ),
  counter('ring_losses_total', 'Times that all holders of some keys were gone, by ring.', byRing('losses')),
  gauge(
    'singleton_running',
    'Whether this node runs a singleton: 1 or 0.',
    ({ stats }) => stats.singletons?.map((one) => [{ singleton: one.name }, Number(one.isRunning)]) ?? [],
  ),
  counter(
    'cache_hits_total',
    'Reads that found a valid entry, by cache.',
    ({ stats }) => stats.cache?.caches.map(({ name: cache, hits }) => [{ cache }, hits]) ?? [],
  ),
  counter(
    'cache_misses_total',
    'Reads that found no valid entry, by cache.',
    ({ stats }) => stats.cache?.caches.map(({ name: cache, misses }) => [{ cache }, misses]) ?? [],
  ),
  gauge(
    'cache_confirmed',
    'Whether this node knows that it has missed no invalidation: 1 or 0.',
    ({ stats }) => stats.cache?.caches.map(({ name: cache, isConfirmed }) => [{ cache }, Number(isConfirmed)]) ?? [],
    Math.min,
  ),
  gauge('store_keys', 'Keys that have a value, by store.', ({ stores }) =>
    stores.map(({ name, size }) => [{ store: name }, size]),
  ),
  gauge('store_tombstones', 'Deleted or expired keys that are still remembered, by store.', ({ stores }) =>
    stores.map(({ name, tombstones }) => [{ store: name }, tombstones]),
  ),
  gauge('store_quarantined_keys', 'Keys set aside because they may have been deleted, by store.', ({ stores }) =>
    stores.map(({ name, quarantined }) => [{ store: name }, quarantined]),
  ),
  counter('store_cross_region_records_total', 'Records received from other regions, by store.', ({ stores }) =>
    stores.map(({ name, crossRegionRecords }) => [{ store: name }, crossRegionRecords]),
  ),
  gauge('store_divergent_peers', 'Peers whose replica differed at the last comparison, by store.', ({ stores }) =>
    stores.map(({ name, divergent }) => [{ store: name }, divergent.length]),
  ),
  gauge('quarantined_members', 'Members that this node has quarantined.', ({ stats }) => [
    [{}, stats.reputation.quarantined],
  ]),
  counter('quarantines_total', 'Quarantines of members that started, or that the limit prevented.', ({ stats }) => [
    [{ result: 'started' }, stats.reputation.quarantines],
    [{ result: 'prevented' }, stats.reputation.prevented],
  ]),
  ...FEDERATION_FAMILIES,
]

/** A node's histograms. */
export const HISTOGRAMS: readonly HistogramFamily[] = [
  {
    name: 'hearsay_probe_duration_seconds',
    help: 'Round-trip time of direct probes.',
    type: 'histogram',
    read: ({ stats }) => [[{ result: 'answered' }, stats.roundTrips]],
  },
  {
    name: 'hearsay_push_pull_duration_seconds',
    help: 'Duration of push/pull state exchanges started by this node.',
    type: 'histogram',
    read: ({ stats }) => Object.entries(stats.exchanges).map(([result, times]) => [{ result }, times]),
  },
  {
    name: 'hearsay_propagation_duration_seconds',
    help: 'Delay of beacons from their publisher to this node, by wall clock.',
    type: 'histogram',
    read: ({ beacons }) => [[{}, beacons.read()]],
  },
]

function gauge(name: string, help: string, read: MetricFamily['read'], merge?: MetricFamily['merge']): MetricFamily {
  return { name: `hearsay_${name}`, help, type: 'gauge', read, merge }
}

function counter(name: string, help: string, read: MetricFamily['read']): MetricFamily {
  return { name: `hearsay_${name}`, help, type: 'counter', read }
}

function topicCounter(name: string, help: string, value: (stats: BroadcastStats) => number): MetricFamily {
  return counter(name, help, ({ stats }) => (stats.broadcasts === undefined ? [] : [[{}, value(stats.broadcasts)]]))
}

function byType(totals: MessageTotals): [MetricLabels, number][] {
  return Object.entries(totals).flatMap(([transport, types]) =>
    Object.entries(types).map(([type, count]): [MetricLabels, number] => [{ type, transport }, count]),
  )
}

/**
 * Returns a hash of the running members, to show whether nodes agree on the member list. The hash has 53 bits, so it
 * fits exactly in a floating-point metric value.
 */
export function viewDigest(members: readonly Member[]): number {
  const hash = createHash('sha256')
  for (const { name, address, incarnation, status } of members)
    if (isRunning(status)) hash.update(JSON.stringify([name, address, incarnation]))
  return Number(hash.digest().readBigUInt64BE() >> 11n)
}

function byRing(field: Exclude<keyof RingStats, 'name'>): Parameters<typeof gauge>[2] {
  return ({ stats }) => stats.rings?.map((ring) => [{ ring: ring.name }, ring[field]]) ?? []
}
