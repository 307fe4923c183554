import { at, type LedgerEntry } from './ledger-entry.ts'

/** The statements about cache invalidation (section A9 of the source document), with their assessments. */
export const cacheClaims: readonly LedgerEntry[] = [
  {
    ...at('A9', 1480),
    statement: 'The sample code is presented as a cache invalidation system for production.',
    method: 'simulation',
    verdict: 'dubious',
    reason:
      'Nothing in it repairs a missed invalidation, and a full batch drops the newest one. It leaves the targets by key affinity undefined; without them, it reaches about 80 % of the nodes.',
    provenance: 'pilot',
    study: { name: 'multi-region', claim: 'sketch-consistency' },
  },
  {
    ...at('A9', 1573),
    statement: 'A Redis Cluster deployment of more than 500 nodes spreads cache invalidations by gossip.',
    method: 'public record',
    verdict: 'dubious',
    reason:
      'The size is feasible, but Redis Cluster’s own gossip carries membership and slot ownership. The operator, whom the document does not name, would have had to add the invalidations.',
    provenance: 'source',
    sources: [
      'https://github.com/redis/redis-doc/blob/1044224477fceacc5af56a636b0a7495d19e533c/docs/reference/cluster-spec.md',
    ],
  },
  {
    ...at('A9', 1574),
    statement: 'In that deployment, an invalidation reaches 95 % of the nodes within 200 ms.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'No source is given, but cache() reaches the figure in the study, even across ten regions. The document does not say that the deployment runs its sample code.',
    provenance: 'pilot',
    study: { name: 'multi-region', claim: 'cache-is-fast' },
  },
  {
    ...at('A9', 1575),
    statement: 'The share of consistent caches in that deployment.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason:
      'The document gives no source, and defines neither what is counted nor when. The study measures stale reads for four designs.',
    provenance: 'unsourced',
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
