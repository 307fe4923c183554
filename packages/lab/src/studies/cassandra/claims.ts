import type { StudyClaim } from '../study.ts'

/** The claims of the study. */
export const claims: readonly StudyClaim[] = [
  {
    id: 'no-write-lost',
    text: 'No write that was acknowledged at the level "two-regions" is lost',
    measure: 'lost-two-regions-writes',
    provenance: 'guarantee',
    band: { max: 0 },
  },
  {
    id: 'writes-at-risk',
    text: 'The region that fails has acknowledged writes at that level',
    measure: 'protected-writes',
    provenance: 'guarantee',
    band: { min: 3 },
  },
  {
    id: 'detects-and-repairs',
    text: 'Every surviving node detects every failure, and all replicas are equal again after the region restarts',
    measure: 'unfinished-waits',
    provenance: 'guarantee',
    band: { max: 0 },
  },
  {
    id: 'local-all-loses',
    text: 'A write that every node of one region has acknowledged can still be lost',
    measure: 'lost-local-all-writes',
    provenance: 'pilot',
    band: { min: 1 },
  },
  {
    id: 'zero-loss',
    text: 'An unsourced report claims that a regional outage lost no data. We test that at the weakest level, "one"',
    unit: 'lost writes',
    measure: 'lost-one-writes',
    provenance: 'unsourced',
    band: { max: 0 },
  },
  {
    id: 'ten-seconds',
    text: 'An unsourced report claims that 99% of the nodes learn of a failure within 10 s. We test that with Cassandra’s default settings',
    measure: 'detection-p99-s',
    provenance: 'unsourced',
    band: { max: 10 },
  },
  {
    id: 'conviction-time',
    text: 'Conviction takes 18.4 mean intervals after the last heartbeat has spread',
    measure: 'detection-p99-s',
    provenance: 'pilot',
    band: { min: 20, max: 40 },
  },
  {
    id: 'traffic',
    text: 'An unsourced report claims about 100 KB/s of gossip per node at 2,500 nodes. We add the bytes sent and received, and extrapolate from a smaller cluster',
    measure: 'traffic-at-2500-nodes-kb-per-s',
    provenance: 'unsourced',
    band: { min: 50, max: 200 },
  },
  {
    id: 'message-rate',
    text: 'An unsourced report claims that 75,000 nodes send 2.5 million gossip messages per second, so each node sends 33 per second',
    measure: 'messages-per-node-per-s',
    provenance: 'unsourced',
    band: { min: 16, max: 66 },
  },
  {
    id: 'repair',
    text: 'An unsourced report claims that repair takes at most 15 minutes',
    measure: 'repair-s',
    provenance: 'unsourced',
    band: { max: 900 },
  },
  {
    id: 'partition-detector',
    text: 'An unsourced report claims that a node can detect a network split with a simple rule: if it has seen fewer than half of the nodes in the last 10 s, it is cut off. We count only direct contacts as seen, and measure the share of the nodes in a healthy cluster that wrongly conclude that they are cut off',
    measure: 'sketch-read-only-share',
    provenance: 'unsourced',
    band: { max: 0 },
  },
]
