import { at, type LedgerEntry } from './ledger-entry.ts'

/** The statements about cache invalidation (section A9 of the research notes), with their assessments. */
export const cacheClaims: readonly LedgerEntry[] = [
  {
    ...at('A9', 1480),
    statement:
      'The sample code, with batches of 100 invalidations every 100 ms, is a production cache invalidation system.',
    method: 'simulation',
    verdict: 'wrong',
    reason:
      'Nothing repairs a missed invalidation, so a cache can stay stale for ever. A full batch also drops the newest invalidation, and the TTL extension is never used.',
    provenance: 'pilot',
    study: { name: 'multi-region', claim: 'sketch-bound' },
  },
  {
    ...at('A9', 1573),
    statement: 'Redis Cluster gossips cache invalidations among more than 500 nodes.',
    method: 'public record',
    verdict: 'wrong',
    reason:
      'The size is feasible, but the gossip of the cluster bus carries membership and slot ownership, not invalidations.',
    provenance: 'source',
    sources: [
      'https://github.com/redis/redis-doc/blob/1044224477fceacc5af56a636b0a7495d19e533c/docs/reference/cluster-spec.md',
    ],
  },
  {
    ...at('A9', 1574),
    statement: 'With the sample code, 95 % of nodes receive an invalidation within 200 ms.',
    method: 'simulation',
    verdict: 'wrong',
    reason:
      'Three targets and a forwarding probability of 0.7 reach about 80 % of the nodes, however long one waits. A reliable tree with one branch per region does meet the figure.',
    provenance: 'pilot',
    study: { name: 'multi-region', claim: 'sketch-200-ms' },
  },
  {
    ...at('A9', 1575),
    statement: 'With the sample code, 99.95 % of the caches are consistent.',
    method: 'simulation',
    verdict: 'wrong',
    reason:
      'About a fifth of the nodes miss each invalidation. The figure would need 7.6 forwarded copies per node instead of 2.1, or anti-entropy.',
    provenance: 'pilot',
    study: { name: 'multi-region', claim: 'sketch-consistency' },
  },
  {
    ...at('A9', 1576),
    statement: 'Invalidations take less than 2 % of the bandwidth.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'An invalidation costs about two small messages per node. The share depends on the write rate and the size of the values, which are not given.',
    provenance: 'pilot',
    study: { name: 'multi-region', claim: 'bandwidth' },
  },
  {
    ...at('A9', 1579),
    statement: 'An invalidation reaches ten regions within 5 seconds.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'One copy per region arrives within about a second, including retransmissions. The size, accuracy and savings of the installation cannot be verified.',
    provenance: 'pilot',
    study: { name: 'multi-region', claim: 'all-regions' },
  },
]
