import { createHash } from 'node:crypto'
import type { Member, MemberStatus } from 'hearsay'
import { type BroadcastStats, isRunning, type MessageTotals } from 'hearsay/admin'
import { FEDERATION_FAMILIES } from '../federation/metrics.ts'
import { type HistogramFamily, type Labels, type MetricFamily, unlabeled } from './family.ts'

const STATUSES: readonly MemberStatus[] = ['alive', 'suspect', 'leaving', 'left', 'failed']

/** The agent's gauges and counters, excluding the process metrics. */
export const FAMILIES: readonly MetricFamily[] = [
  gauge('build_info', 'Always 1; the version is a label.', ({ version }) => [[{ version }, 1]]),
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
  counter(
    'log_dropped_lines_total',
    'Log lines that were dropped, because the output was stalled or full.',
    (snapshot) => [[{}, snapshot.droppedLogLines]],
  ),
  gauge('finding', 'Always 1 for each lasting fault that “hearsay doctor” reports on this node.', ({ findings }) =>
    [...new Set(findings.map(({ code }) => code))].map((code) => [{ code }, 1]),
  ),
  // Every agent has the whole catalog, so a series for each healthy service would multiply with the cluster's size.
  gauge('service_critical_ratio', 'Share of a service’s instances that are critical, if any is.', ({ catalog }) =>
    [...catalog.services().keys()].flatMap((service) => {
      const instances = catalog.instances(service)
      const critical = instances.filter(({ status }) => status === 'critical').length
      return critical === 0 ? [] : [[{ service }, critical / instances.length]]
    }),
  ),
  counter('dns_responses_total', 'DNS responses, by transport and response code.', ({ dns }) =>
    Object.entries(dns.responses).flatMap(([transport, counts]) =>
      Object.entries(counts).map(([code, count]): [Labels, number] => [{ transport, code }, count]),
    ),
  ),
  counter('dns_truncated_total', 'DNS responses that were too small for all records.', ({ dns }) => [
    [{}, dns.truncated],
  ]),
  counter('dns_rate_limited_total', 'DNS queries over UDP that exceeded the rate limit.', ({ dns }) => [
    [{}, dns.rateLimited],
  ]),
  counter('dns_dropped_total', 'DNS packets and connections that were dropped, by reason.', ({ dns }) =>
    Object.entries(dns.dropped).map(([reason, count]) => [{ reason }, count]),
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
    ({ keyUsage }) => Object.entries(keyUsage).map(([pool, ratio]) => [{ pool }, ratio]),
  ),
  gauge('certificate_expiry_timestamp_seconds', 'Expiry of this node’s TLS certificate, in Unix time.', ({ stats }) =>
    stats.certificateExpiresAt === undefined ? [] : [[{}, stats.certificateExpiresAt / 1000]],
  ),
  gauge(
    'https_certificate_expiry_timestamp_seconds',
    'Expiry of the HTTPS certificate, in Unix time.',
    ({ httpsExpiresAt }) => (httpsExpiresAt === undefined ? [] : [[{}, httpsExpiresAt / 1000]]),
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

/** The agent's histograms. */
export const HISTOGRAMS: readonly HistogramFamily[] = [
  {
    name: 'hearsay_probe_duration_seconds',
    help: 'Round-trip time of direct probes.',
    read: ({ stats }) => [[{ result: 'answered' }, stats.roundTrips]],
  },
  {
    name: 'hearsay_push_pull_duration_seconds',
    help: 'Duration of push/pull state exchanges started by this node.',
    read: ({ stats }) => Object.entries(stats.exchanges).map(([result, times]) => [{ result }, times]),
  },
  {
    name: 'hearsay_propagation_duration_seconds',
    help: 'Delay of beacons from their publisher to this node, by wall clock.',
    read: ({ propagation }) => [[{}, propagation]],
  },
  {
    name: 'hearsay_http_request_duration_seconds',
    help: 'Duration of HTTP requests to the agent.',
    read: ({ requests }) => requests.map(({ times, ...labels }) => [labels, times]),
  },
]

/** Metrics under the names used by dskit's memberlist (Mimir, Loki), so that their alerts and dashboards work. */
export const MEMBERLIST_CLIENT: readonly MetricFamily[] = [
  {
    name: 'memberlist_client_cluster_members_count',
    help: 'Live members of the cluster.',
    type: 'gauge',
    read: ({ stats }) => [[{}, stats.liveMembers]],
  },
  {
    name: 'memberlist_client_cluster_node_health_score',
    help: 'Health score of this node; 0 is healthy.',
    type: 'gauge',
    read: ({ stats }) => [[{}, stats.health]],
  },
  {
    name: 'memberlist_client_messages_in_broadcast_queue',
    help: 'Messages waiting in the gossip queue.',
    type: 'gauge',
    read: ({ stats }) => [[{ queue: 'gossip' }, stats.queuedBroadcasts]],
  },
  {
    name: 'memberlist_client_state_pushes_total',
    help: 'Full state pushes sent by this node.',
    type: 'counter',
    read: ({ stats }) => [[{}, pushPullCount(stats.messagesSent)]],
  },
  {
    name: 'memberlist_client_state_pulls_total',
    help: 'Full state pushes received by this node.',
    type: 'counter',
    read: ({ stats }) => [[{}, pushPullCount(stats.messagesReceived)]],
  },
]

function gauge(name: string, help: string, read: MetricFamily['read']): MetricFamily {
  return { name: `hearsay_${name}`, help, type: 'gauge', read }
}

function counter(name: string, help: string, read: MetricFamily['read']): MetricFamily {
  return { name: `hearsay_${name}`, help, type: 'counter', read }
}

function topicCounter(name: string, help: string, value: (stats: BroadcastStats) => number): MetricFamily {
  return counter(name, help, ({ stats }) => (stats.broadcasts === undefined ? [] : [[{}, value(stats.broadcasts)]]))
}

function byType(totals: MessageTotals): [Labels, number][] {
  return Object.entries(totals).flatMap(([transport, types]) =>
    Object.entries(types).map(([type, count]): [Labels, number] => [{ type, transport }, count]),
  )
}

function pushPullCount({ stream = {} }: MessageTotals): number {
  return (stream['swim_push_pull'] ?? 0) + (stream['swim_push_pull_reply'] ?? 0)
}

/**
 * Returns a digest of the running members. Nodes with different digests disagree, at least temporarily. It has 53 bits,
 * the most that a metric value holds exactly.
 */
export function viewDigest(members: readonly Member[]): number {
  const hash = createHash('sha256')
  for (const { name, address, incarnation, status } of members)
    if (isRunning(status)) hash.update(JSON.stringify([name, address, incarnation]))
  return Number(hash.digest().readBigUInt64BE() >> 11n)
}
