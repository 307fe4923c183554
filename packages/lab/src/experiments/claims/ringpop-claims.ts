import { at, type LedgerEntry } from './ledger-entry.ts'

const name = 'ride-matching'

/** The claims about Ringpop (section A6 of the source document), with their assessments. */
export const ringpopClaims: readonly LedgerEntry[] = [
  {
    ...at('A6', 582),
    statement: 'The sample configuration for Ringpop gossips every 500 ms.',
    method: 'public record',
    verdict: 'plausible',
    reason:
      'An operator can configure that. By default, the protocol period adapts to measured round trips, and is at least 200 ms.',
    provenance: 'source',
    sources: [
      'https://github.com/uber/ringpop-go/blob/dc480c0/swim/gossip.go',
      'https://github.com/uber/ringpop-go/blob/dc480c0/swim/node.go',
    ],
  },
  {
    ...at('A6', 583),
    statement: 'Ringpop has a suspicion timeout of 5 s, a ping timeout of 1.5 s, and three indirect probes.',
    method: 'public record',
    verdict: 'right',
    reason: 'These are the defaults of ringpop-go. The 5 s run from suspect to faulty, not before the suspicion.',
    provenance: 'source',
  },
  {
    ...at('A6', 586),
    statement: 'The sample configuration allows 10 s for joining the cluster.',
    method: 'public record',
    verdict: 'plausible',
    reason:
      'An operator can configure that. ringpop-go limits both the whole join and each request, the latter to 1 s by default.',
    provenance: 'source',
    sources: ['https://github.com/uber/ringpop-go/blob/dc480c0/swim/join_sender.go'],
  },
  {
    ...at('A6', 588),
    statement: 'Since 2020, Ringpop has gained adaptive timeouts, batched gossip and compression.',
    method: 'public record',
    verdict: 'dubious',
    reason:
      'Neither public implementation has these options, and both state that development has ended. The last commit to ringpop-node is from 2019. We cannot see what Uber runs internally.',
    provenance: 'source',
    sources: ['https://github.com/uber-node/ringpop-node', 'https://github.com/uber/ringpop-go'],
  },
  {
    ...at('A6', 617),
    statement: 'Ringpop checks for partitions every 30 s.',
    method: 'public record',
    verdict: 'right',
    reason:
      'The interval is right, but each of n nodes checks only with the probability 3/n. It needs a discovery provider, because a node’s own member list, which the document’s code uses, cannot show the other side.',
    provenance: 'source',
  },
  {
    ...at('A6', 623),
    statement: 'More than 4,000 of Uber’s services use Ringpop, in more than 100 datacenters.',
    method: 'not checkable',
    verdict: 'dubious',
    reason: 'That is about the number of all of Uber’s microservices, and few services need sharding in memory.',
    provenance: 'memory',
  },
  {
    ...at('A6', 624),
    statement: 'Ringpop routes a given number of requests per second at Uber, with a given accuracy.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason:
      'No source is given, and accuracy is not defined. The study measures how often a server’s first choice of owner is serving the key, while nodes are replaced and cells move.',
    provenance: 'unsourced',
    study: { name, claim: 'routing-accuracy' },
  },
  {
    ...at('A6', 625),
    statement: 'A partition is detected and healed within 45 s on average.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'Ringpop makes about six attempts per minute in a cluster, so the mean wait is 10 s, plus the time to spread the result. hearsay pings failed members every second, and its ring heals sooner.',
    provenance: 'pilot',
    study: { name, claim: 'healing-s' },
  },
  {
    ...at('A6', 626),
    statement: 'Ringpop uses a given share less memory than Uber’s previous service discovery.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason: 'The document names neither the previous system nor a source.',
    provenance: 'unsourced',
  },
  {
    ...at('A6', 631),
    statement: 'Uber Eats shards a given number of restaurants over its nodes, with a given latency and availability.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason:
      'No source is given. The size is modest: a few thousand keys per node, which a ring with 100 points per node balances within about 10%. The study measures lookups within one datacenter.',
    provenance: 'unsourced',
    experiment: 'consistent-hashing',
    study: { name, claim: 'lookup-p99-ms' },
  },
  {
    ...at('A6', 639),
    statement: 'Uber matches a given number of rides per day, with a given delay and success rate.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason:
      'The daily volume agrees with what Uber published for 2018, as recalled from memory. The delay and the success rate have no source. In the study, success depends on the supply of drivers, not on the ring.',
    provenance: 'unsourced',
    study: { name, claim: 'matched-in-2-s-share' },
  },
]
