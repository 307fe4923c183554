import { at, type LedgerEntry } from './ledger-entry.ts'

const UNVERIFIABLE = { method: 'not checkable', verdict: 'unverifiable', provenance: 'unsourced' } as const
const RECALLED = { method: 'public record', provenance: 'memory' } as const

/** The assessed statements about S3, DynamoDB and database repair (section A5 of the source document). */
export const storageClaims: readonly LedgerEntry[] = [
  {
    ...at('A5', 501),
    ...RECALLED,
    statement: 'S3 keeps its regions consistent with gossip-inspired protocols that compare Merkle trees.',
    verdict: 'dubious',
    reason:
      'We know of no public evidence. The published use of gossip in S3 is for server state, and the document omits its outage of 20 July 2008, when gossip spread one corrupted bit.',
    experiment: 'corrupted-state',
  },
  {
    ...at('A5', 507),
    ...RECALLED,
    statement: 'S3 spans more than 25 regions, with eleven nines of durability.',
    verdict: 'right',
    reason: 'Eleven nines is the published design target. It comes from redundancy within a region, not from gossip.',
  },
  {
    ...at('A5', 556),
    ...RECALLED,
    statement: 'S3 stores more than 100 trillion objects.',
    verdict: 'right',
    reason: 'AWS announced this figure in 2021.',
  },
  {
    ...at('A5', 557),
    ...RECALLED,
    statement: '99.999% of S3 objects are consistent across regions within an hour.',
    verdict: 'plausible',
    reason:
      'It is compatible with the service level of the optional replication between regions, which is 99.9% in 15 minutes. We know of no published figure for an hour.',
  },
  {
    ...at('A5', 558),
    ...UNVERIFIABLE,
    statement: 'Amazon’s object store repairs a stated number of objects every day.',
    reason: 'The document gives no source, and only AWS could count the repairs.',
  },
  {
    ...at('A5', 559),
    statement: 'Anti-entropy cuts the verification traffic between regions by 95%.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'Set reconciliation saves more than that against a full listing while few objects differ. The saving disappears as the difference grows, and the figure says nothing about what AWS runs.',
    provenance: 'pilot',
    study: { name: 'object-repair', claim: 'saved-share' },
  },
  {
    ...at('A5', 1451),
    ...RECALLED,
    statement: 'Cassandra clusters reach more than 1,000 nodes and petabytes of data.',
    verdict: 'plausible',
    reason: 'Large operators have reported clusters of about this size. Most split their fleets into smaller ones.',
  },
  {
    ...at('A5', 1452),
    statement: 'Cassandra’s repair resolves 99.9% of inconsistencies within 24 hours.',
    method: 'public record',
    verdict: 'plausible',
    reason:
      'The document reports this of unnamed clusters. It needs a daily repair, or hints and read repair that fix nearly everything. A weekly repair alone would reach a seventh within a day.',
    provenance: 'memory',
  },
  {
    ...at('A5', 1453),
    statement: 'The share of the bandwidth that repair takes in large Cassandra clusters.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason:
      'The document reports a result of unnamed clusters, not a bound. The share depends on the damage and on throttling: repair streams whole leaves of the Merkle tree, about 30 partitions for one damaged partition in a million.',
    provenance: 'unsourced',
    experiment: 'reconcile-merkle',
  },
  {
    ...at('A5', 1454),
    ...UNVERIFIABLE,
    statement: 'Cassandra’s replicas reach a stated percentage of consistency.',
    reason: 'The document defines neither what is counted nor when.',
  },
  {
    ...at('A5', 1457),
    ...RECALLED,
    statement: 'DynamoDB runs in more than 25 regions, with exabytes of data.',
    verdict: 'right',
    reason: 'The number of regions is right. We know of no published figure for the amount of data.',
  },
  {
    ...at('A5', 1458),
    ...RECALLED,
    statement: '99% of DynamoDB writes reach all regions within a second.',
    verdict: 'plausible',
    reason: 'AWS says that global tables usually replicate within a second, without giving a percentile.',
  },
  {
    ...at('A5', 1459),
    ...UNVERIFIABLE,
    statement: 'Only a stated, tiny share of DynamoDB operations conflict.',
    reason: 'The rate depends on the workload, and last-writer-wins resolves conflicts without reporting them.',
  },
  {
    ...at('A5', 1460),
    statement: 'DynamoDB achieves eleven nines of durability through gossip-based repair.',
    method: 'public record',
    verdict: 'wrong',
    reason: 'DynamoDB replicates each partition in a Multi-Paxos group with a leader.',
    provenance: 'source',
    sources: ['https://www.usenix.org/conference/atc22/presentation/vig'],
  },
]
