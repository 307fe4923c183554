import { at, type LedgerEntry } from './ledger-entry.ts'
import { networkShareRun } from './runs/cassandra-runs.ts'

/** The assessed statements about Cassandra, from section A2 of the source document. */
export const cassandraClaims: readonly LedgerEntry[] = [
  {
    ...at('A2', 278),
    statement: 'The simplified sample of Cassandra’s gossiper declares a maximum digest size of 1000.',
    method: 'public record',
    verdict: 'dubious',
    reason:
      'Cassandra has no such constant: a digest lists every endpoint. The sample gives the number no unit, and never uses it.',
    provenance: 'source',
    sources: [
      'https://github.com/apache/cassandra/blob/00126da7b59cd1083e8a345acd7ba99b7d9fd40e/src/java/org/apache/cassandra/gms/Gossiper.java',
    ],
  },
  {
    ...at('A2', 282),
    statement: 'A node gossips once per second.',
    method: 'public record',
    verdict: 'right',
    reason: 'Cassandra’s Gossiper runs once per second.',
    provenance: 'source',
    experiment: 'endpoint-gossip',
  },
  {
    ...at('A2', 288),
    statement: 'In the simplified sample, each round goes to up to three random live nodes.',
    method: 'public record',
    verdict: 'plausible',
    reason:
      'It is a fair simplification, and DataStax also documents up to three nodes. Only one is a random live node. The others are an unreachable node and a seed, which let a partitioned cluster merge again.',
    provenance: 'source',
    sources: [
      'https://github.com/apache/cassandra/blob/0aad2e9e864df87d64007961b9cbb7cda8164fec/doc/modules/cassandra/pages/architecture/dynamo.adoc',
      'https://docs.datastax.com/en/cassandra-oss/3.x/cassandra/architecture/archGossipAbout.html',
    ],
    experiment: 'endpoint-gossip',
  },
  {
    ...at('A2', 301),
    statement: 'An exchange consists of a digest, the differences and an acknowledgment.',
    method: 'public record',
    verdict: 'right',
    reason: 'Cassandra calls them SYN, ACK and ACK2. The last two carry the differences, one in each direction.',
    provenance: 'source',
  },
  {
    ...at('A2', 308),
    statement: 'Netflix runs more than 2,500 Cassandra nodes in three regions.',
    method: 'public record',
    verdict: 'plausible',
    reason: 'Plausible for a fleet of many clusters. Dubious for a single cluster, which the other figures assume.',
    provenance: 'memory',
  },
  {
    ...at('A2', 309),
    statement: 'Gossip uses about 100 KB/s per node in a cluster of that size.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'Each exchange lists every endpoint. Measured per endpoint in hearsay’s encoding and extrapolated to 2,500 nodes, a node sends and receives about that much in total.',
    provenance: 'pilot',
    study: { name: 'cassandra', claim: 'traffic' },
  },
  {
    ...at('A2', 310),
    statement: 'At Netflix, 99 % of a cluster learns of a node’s failure within 10 seconds.',
    method: 'simulation',
    verdict: 'dubious',
    reason:
      'Not with Cassandra’s defaults: at φ = 8 a member is convicted after 18.4 mean intervals. The document does not give Netflix’s settings, and the study does reach the figure with four rounds of gossip per second.',
    provenance: 'source',
    experiment: 'phi-cassandra',
    study: { name: 'cassandra', claim: 'ten-seconds' },
  },
  {
    ...at('A2', 311),
    statement: 'Netflix’s availability and its daily number of node failures.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason: 'Internal figures without a source.',
    provenance: 'source',
  },
  {
    ...at('A2', 314),
    statement: 'Apple runs more than 75,000 Cassandra nodes.',
    method: 'public record',
    verdict: 'plausible',
    reason: 'Reported in 2014 as the total of all its clusters, which do not gossip with each other.',
    provenance: 'memory',
  },
  {
    ...at('A2', 315),
    statement: 'Those nodes send 2.5 million gossip messages per second.',
    method: 'simulation',
    verdict: 'dubious',
    reason:
      'That is 33 per node. The protocol sends three messages per exchange, and starts little more than one exchange per second.',
    provenance: 'formula',
    study: { name: 'cassandra', claim: 'message-rate' },
  },
  {
    ...at('A2', 316),
    statement: 'Gossip uses 0.1 % of the network capacity at Apple.',
    method: 'formula',
    verdict: 'plausible',
    reason:
      'The figure has no source and cannot be confirmed. It is possible: 100 KB/s stays below that share of a 10 Gbit/s link.',
    provenance: 'formula',
    run: networkShareRun,
  },
  {
    ...at('A2', 317),
    statement: 'The false positive rate at Apple.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason:
      'An internal figure without a source or a unit (per probe, per node or per day). The study of Cassandra measures false convictions for each threshold.',
    provenance: 'source',
    experiment: 'phi-cassandra',
  },
]
