import type { StudyClaim } from '../study.ts'

/** The claims of the study. */
export const claims: readonly StudyClaim[] = [
  {
    id: 'no-write-lost',
    text: 'No write that was acknowledged at the level two-regions is missing from any replica after the outage',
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
    text: 'Every survivor detects every failure, and all replicas are equal after the outage',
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
    text: 'An unsourced report claims that a regional outage lost no data; here, with writes that only one replica has confirmed',
    measure: 'lost-one-writes',
    provenance: 'unsourced',
    band: { max: 0 },
  },
  {
    id: 'ten-seconds',
    text: 'An unsourced report claims that 99% of the nodes learn of a failure within 10 s; here, with Cassandra’s defaults',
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
    text: 'An unsourced report claims about 100 KB/s of gossip per node at 2,500 nodes (here: sent plus received, extrapolated)',
    measure: 'traffic-at-2500-nodes-kb-per-s',
    provenance: 'unsourced',
    band: { min: 50, max: 200 },
  },
  {
    id: 'message-rate',
    text: 'An unsourced report claims a total that amounts to 33 messages per node per second',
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
    text: 'An unsourced report claims that peers seen in the last 10 s show whether a node is in the majority; here, only direct contacts count',
    measure: 'sketch-read-only-share',
    provenance: 'unsourced',
    band: { max: 0 },
  },
]
