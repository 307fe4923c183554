import type { MemberStatus, NodeStats } from '../../../hearsay/src/node/api.ts'
import type { MessageTotals } from '../../../hearsay/src/node/message-counts.ts'
import type { BroadcastStats } from '../../../hearsay/src/node/topic-api.ts'
import type { Family, Labels, Reading, TimesFamily } from './family.ts'
import { viewDigest } from './view-digest.ts'

const STATUSES: readonly MemberStatus[] = ['alive', 'suspect', 'leaving', 'left', 'failed']

/** Every gauge and counter of an agent, without those of its process. */
export const FAMILIES: readonly Family[] = [
  gauge('build_info', 'Always 1; the version is a label.', ({ version }) => [[{ version }, 1]]),
  gauge('members', 'Members that this node knows, itself included, by state.', ({ members }) =>
    STATUSES.map((state) => [{ state }, members.filter(({ status }) => status === state).length]),
  ),
  one('gauge', 'health_score', 'Lifeguard’s score of this node: 0 is well.', ({ health }) => health),
  one('gauge', 'incarnation', 'This node’s incarnation: it rises when it refutes.', ({ incarnation }) => incarnation),
  gauge(
    'view_digest',
    'Of the live members as this node sees them: nodes with different values disagree.',
    (reading) => [[{}, viewDigest(reading.members)]],
  ),
  counter('state_changes_total', 'Members that went from one state to another, as this node saw it.', ({ changes }) =>
    changes.all.map(({ from, to, count }) => [{ from, to }, count]),
  ),
  counter('false_positives_total', 'Suspected members that proved that they live.', ({ changes }) => [
    [{}, changes.count('suspect', 'alive')],
  ]),
  one('counter', 'suspicions_total', 'Suspicions that began on this node.', ({ suspicions }) => suspicions),
  one('counter', 'refutations_total', 'Accusations that this node has refuted.', ({ refutations }) => refutations),
  one('counter', 'probes_total', 'Probes that this node began.', ({ probes }) => probes),
  one('counter', 'probes_failed_total', 'Probes that nobody answered.', ({ failedProbes }) => failedProbes),
  counter('messages_sent_total', 'Messages sent, by type and transport.', ({ stats }) => byType(stats.messagesSent)),
  counter('messages_received_total', 'Messages received, by type and transport.', ({ stats }) =>
    byType(stats.messagesReceived),
  ),
  one('counter', 'packets_sent_total', 'Packets sent, over datagrams and links.', ({ packetsSent }) => packetsSent),
  one('counter', 'packets_received_total', 'Packets received.', ({ packetsReceived }) => packetsReceived),
  one('counter', 'bytes_sent_total', 'Bytes sent, without headers of the network.', ({ bytesSent }) => bytesSent),
  one('counter', 'bytes_received_total', 'Bytes received, without them.', ({ bytesReceived }) => bytesReceived),
  one('counter', 'streams_refused_total', 'Connections refused at the limit.', ({ streamsRefused }) => streamsRefused),
  counter('packets_dropped_total', 'Input that was dropped, by reason.', ({ stats }) =>
    Object.entries(stats.dropped).map(([reason, count]) => [{ reason }, count]),
  ),
  one(
    'counter',
    'decrypt_failures_total',
    'Input that no key of this node opens.',
    ({ dropped }) => dropped['ERR_WRONG_KEY'] ?? 0,
  ),
  gauge('keyring_keys', 'Keys that this node can read by; 0 without encryption.', ({ keys }) => [[{}, keys]]),
  gauge('certificate_expires_seconds', 'When the certificate of this node ends, since 1970.', ({ stats }) =>
    stats.certificateExpiresAt === undefined ? [] : [[{}, stats.certificateExpiresAt / 1000]],
  ),
  one(
    'gauge',
    'broadcast_queue_messages',
    'News that waits to be gossiped.',
    ({ queuedBroadcasts }) => queuedBroadcasts,
  ),
  one(
    'gauge',
    'eventloop_lag_seconds',
    'How late timers came lately, at worst.',
    ({ eventLoopLagMs }) => eventLoopLagMs / 1000,
  ),
  topics('topic_messages_delivered_total', 'Messages of topics that have come.', ({ delivered }) => delivered),
  topics('topic_messages_repaired_total', 'Of them, those that repair has brought.', ({ repaired }) => repaired),
  topics('topic_messages_lost_total', 'Messages of topics that nobody had any more.', ({ lost }) => lost),
  topics('topic_messages_missed_total', 'Messages that slow readers here have missed.', ({ missed }) => missed),
  gauge('may_write', 'Whether this node may write: 0 in a minority.', ({ partition }) =>
    partition === undefined ? [] : [[{}, partition.mayWrite ? 1 : 0]],
  ),
  gauge('members_missing', 'Members that are missing from the cluster that is agreed on.', ({ partition }) =>
    partition === undefined ? [] : [[{}, partition.view.missing.length]],
  ),
  gauge('store_keys', 'Keys that have a value.', ({ stores }) =>
    stores.map(({ name, size }) => [{ store: name }, size]),
  ),
  gauge('store_differing', 'Members whose copy was not equal when it was last compared.', ({ stores }) =>
    stores.map(({ name, differing }) => [{ store: name }, differing.length]),
  ),
]

/** Every histogram. */
export const TIMES: readonly TimesFamily[] = [
  {
    name: 'hearsay_probe_duration_seconds',
    help: 'How long members took to answer a probe themselves.',
    read: ({ stats }) => [[{ result: 'answered' }, stats.roundTrips]],
  },
  {
    name: 'hearsay_push_pull_duration_seconds',
    help: 'Exchanges of member tables that this node began.',
    read: ({ stats }) => Object.entries(stats.exchanges).map(([result, times]) => [{ result }, times]),
  },
  {
    name: 'hearsay_propagation_seconds',
    help: 'How long a beacon took from its author to this node, by their clocks.',
    read: ({ propagation }) => [[{}, propagation]],
  },
  {
    name: 'hearsay_http_request_duration_seconds',
    help: 'Requests to the agent.',
    read: ({ requests }) => requests.map(({ times, ...labels }) => [labels, times]),
  },
]

/** What Mimir, Loki and others with dskit's memberlist call the same things, so that their alerts and boards work. */
export const MEMBERLIST_CLIENT: readonly Family[] = [
  {
    name: 'memberlist_client_cluster_members_count',
    help: 'Live members of the cluster.',
    type: 'gauge',
    read: ({ stats }) => [[{}, stats.liveMembers]],
  },
  {
    name: 'memberlist_client_cluster_node_health_score',
    help: 'Health score of this node: 0 is well.',
    type: 'gauge',
    read: ({ stats }) => [[{}, stats.health]],
  },
  {
    name: 'memberlist_client_messages_in_broadcast_queue',
    help: 'News that waits to be gossiped.',
    type: 'gauge',
    read: ({ stats }) => [[{ queue: 'gossip' }, stats.queuedBroadcasts]],
  },
  {
    name: 'memberlist_client_state_pushes_total',
    help: 'How often this node sent its whole state.',
    type: 'counter',
    read: ({ stats }) => [[{}, tables(stats.messagesSent)]],
  },
  {
    name: 'memberlist_client_state_pulls_total',
    help: 'How often this node was sent a whole state.',
    type: 'counter',
    read: ({ stats }) => [[{}, tables(stats.messagesReceived)]],
  },
]

function gauge(name: string, help: string, read: Family['read']): Family {
  return { name: `hearsay_${name}`, help, type: 'gauge', read }
}

function counter(name: string, help: string, read: Family['read']): Family {
  return { name: `hearsay_${name}`, help, type: 'counter', read }
}

/** A figure of the node that has no labels. */
function one(type: Family['type'], name: string, help: string, figure: (stats: NodeStats) => number): Family {
  return { name: `hearsay_${name}`, help, type, read: ({ stats }: Reading) => [[{}, figure(stats)]] }
}

function topics(name: string, help: string, figure: (stats: BroadcastStats) => number): Family {
  return counter(name, help, ({ stats }) => (stats.broadcasts === undefined ? [] : [[{}, figure(stats.broadcasts)]]))
}

function byType(totals: MessageTotals): [Labels, number][] {
  return Object.entries(totals).flatMap(([transport, types]) =>
    Object.entries(types).map(([type, count]): [Labels, number] => [{ type, transport }, count]),
  )
}

function tables({ stream = {} }: MessageTotals): number {
  return (stream['swim_push_pull'] ?? 0) + (stream['swim_push_pull_reply'] ?? 0)
}
