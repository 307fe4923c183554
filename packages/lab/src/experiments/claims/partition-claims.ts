import { at, type LedgerEntry } from './ledger-entry.ts'

/**
 * Assessments of the statements in section A9 of the source document, which covers partitions and region outages.
 */
export const partitionClaims: readonly LedgerEntry[] = [
  {
    ...at('A9', 1763),
    statement: 'A node detects a partition if gossip has shown fewer than half of the nodes in the last 10 seconds.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'It can work if relayed heartbeats count, which the document leaves open. If only direct contacts count, every node of a large, healthy cluster becomes read-only, as the cassandra study shows.',
    provenance: 'pilot',
    experiment: 'endpoint-gossip',
  },
  {
    ...at('A9', 1845),
    statement: 'In 2023, an AWS region failed for three hours and took 30 % of a Cassandra cluster with it.',
    method: 'public record',
    verdict: 'dubious',
    reason:
      'No such case is known. The outage of us-east-1 in June 2023 lasted about as long, but concerned Lambda. The study of Cassandra uses the scenario all the same.',
    provenance: 'memory',
  },
  {
    ...at('A9', 1846),
    statement: 'The minority partition of the Cassandra cluster became read-only by itself.',
    method: 'public record',
    verdict: 'dubious',
    reason:
      'In Cassandra, each read or write succeeds or fails according to its consistency level. The operator, whom the document does not name, would have had to add a read-only mode.',
    provenance: 'source',
    sources: [
      'https://github.com/apache/cassandra/blob/0aad2e9e864df87d64007961b9cbb7cda8164fec/doc/modules/cassandra/pages/architecture/dynamo.adoc',
    ],
  },
  {
    ...at('A9', 1847),
    statement: 'Repair was complete within 15 minutes of the region’s return.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'Possible if only the missed writes are sent, as with Cassandra’s hints, which cover three hours. It depends on their volume, which is small in the model. A full repair of large tables takes far longer.',
    provenance: 'pilot',
    study: { name: 'cassandra', claim: 'repair' },
  },
  {
    ...at('A9', 1848),
    statement: 'The Cassandra cluster lost no data because it replicates by gossip.',
    method: 'public record',
    verdict: 'wrong',
    reason:
      'Only the cause is wrong: Cassandra gossips the state of its nodes, and a coordinator sends each write to the replicas. Losing no data is possible if writes wait for a replica in another region.',
    provenance: 'source',
    sources: [
      'https://github.com/apache/cassandra/blob/0aad2e9e864df87d64007961b9cbb7cda8164fec/doc/modules/cassandra/pages/architecture/dynamo.adoc',
    ],
  },
  {
    ...at('A9', 1849),
    statement: 'The availability during the outage.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason: 'An internal figure without a source, a period or a consistency level.',
    provenance: 'source',
  },
]
