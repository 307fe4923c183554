import type { HearsayNode } from 'hearsay'
import type { MessageTotals } from 'hearsay/unstable/admin'
import type { Metric } from 'hearsay/unstable/admin'
import type { DnsStats } from '../dns/dns-server.ts'
import type { RequestTimer } from './request-times.ts'

/** The parts of an agent that have metrics of their own. */
export interface AgentParts {
  readonly dns: DnsStats
  readonly requests: RequestTimer
  droppedLogLines(): number
  /** When the certificate of the HTTPS port expires, in milliseconds since the Unix epoch. */
  httpsExpiresAt(): number | undefined
}

type Read = Extract<Metric, { type: 'gauge' | 'counter' }>['read']

/** Returns the agent's own metrics. They do not include the metrics of its node. */
export function ownMetrics(agent: AgentParts): Metric[] {
  const { dns, requests } = agent
  return [
    counter(
      'hearsay_log_dropped_lines_total',
      'Log lines that were dropped, because the output was stalled or full.',
      () => [[{}, agent.droppedLogLines()]],
    ),
    counter('hearsay_dns_responses_total', 'DNS responses, by transport and response code.', () =>
      Object.entries(dns.responses).flatMap(([transport, counts]) =>
        Object.entries(counts).map(([code, count]) => [{ transport, code }, count] as const),
      ),
    ),
    counter('hearsay_dns_truncated_total', 'DNS responses that were too small for all records.', () => [
      [{}, dns.truncated],
    ]),
    counter('hearsay_dns_rate_limited_total', 'DNS queries over UDP that exceeded the rate limit.', () => [
      [{}, dns.rateLimited],
    ]),
    counter('hearsay_dns_dropped_total', 'DNS packets and connections that were dropped, by reason.', () =>
      Object.entries(dns.dropped).map(([reason, count]) => [{ reason }, count]),
    ),
    gauge(
      'hearsay_https_certificate_expiry_timestamp_seconds',
      'Expiry of the HTTPS certificate, in Unix time.',
      () => {
        const expiresAt = agent.httpsExpiresAt()
        return expiresAt === undefined ? [] : [[{}, expiresAt / 1000]]
      },
    ),
    {
      name: 'hearsay_http_request_duration_seconds',
      help: 'Duration of HTTP requests to the agent.',
      type: 'histogram',
      read: () => requests.all.map(({ times, ...labels }) => [labels, times]),
    },
  ]
}

/**
 * Returns metrics with the same names as in dskit's memberlist, which Mimir and Loki use. Alerts and dashboards built
 * for dskit therefore keep working.
 */
export function memberlistMetrics(node: HearsayNode): Metric[] {
  return [
    gauge('memberlist_client_cluster_members_count', 'Live members of the cluster.', () => [
      [{}, node.stats().liveMembers],
    ]),
    gauge('memberlist_client_cluster_node_health_score', 'Health score of this node; 0 is healthy.', () => [
      [{}, node.stats().health],
    ]),
    gauge('memberlist_client_messages_in_broadcast_queue', 'Messages waiting in the gossip queue.', () => [
      [{ queue: 'gossip' }, node.stats().queuedBroadcasts],
    ]),
    counter('memberlist_client_state_pushes_total', 'Full state pushes sent by this node.', () => [
      [{}, pushPullCount(node.stats().messagesSent)],
    ]),
    counter('memberlist_client_state_pulls_total', 'Full state pushes received by this node.', () => [
      [{}, pushPullCount(node.stats().messagesReceived)],
    ]),
  ]
}

function gauge(name: string, help: string, read: Read): Metric {
  return { name, help, type: 'gauge', read }
}

function counter(name: string, help: string, read: Read): Metric {
  return { name, help, type: 'counter', read }
}

function pushPullCount({ stream = {} }: MessageTotals): number {
  return (stream['swim_push_pull'] ?? 0) + (stream['swim_push_pull_reply'] ?? 0)
}
