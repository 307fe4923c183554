import { at, type LedgerEntry } from './ledger-entry.ts'
import { largeMessageRun } from './runs/large-message.ts'
import { minMessagesRun } from './runs/min-messages.ts'
import { rumorResidueRun, stoppingRateRun } from './runs/rumor-residue.ts'
import {
  doublingRun,
  linearMessagesRun,
  logarithmicRun,
  pullFormulaRun,
  pullIsSlowRun,
  pullRoundsRun,
  pushFormRun,
  pushMessagesRun,
  pushPullRun,
} from './runs/theory-runs.ts'

const DEMERS =
  'Demers et al., Epidemic algorithms for replicated database maintenance, Xerox PARC CSL-89-1, section 1.4'

/** The claims about history and theory (section A1 of the source document), with their assessments. */
export const theoryClaims: readonly LedgerEntry[] = [
  {
    ...at('A1', 22),
    statement: 'Gossip became popular in distributed systems around 2007 or 2008.',
    method: 'public record',
    verdict: 'plausible',
    reason:
      'Dynamo (2007) and Cassandra (2008) brought gossip to a wide audience. Research systems such as Bimodal Multicast (1999) and SWIM (2002) are earlier, which the document does not deny.',
    provenance: 'memory',
  },
  {
    ...at('A1', 25),
    statement: 'The first formal epidemic algorithms are those of Demers et al., 1987.',
    method: 'public record',
    verdict: 'right',
    reason: 'That paper (PODC 1987) analyzes direct mail, anti-entropy and rumor mongering as epidemics.',
    provenance: 'source',
  },
  {
    ...at('A1', 26),
    statement: 'Cassandra introduced gossip for membership in 2005.',
    method: 'public record',
    verdict: 'wrong',
    reason: 'Facebook first published Cassandra in July 2008.',
    provenance: 'source',
    sources: ['https://www.oreilly.com/library/view/cassandra-the-definitive/9781491933657/foreword01.html'],
  },
  {
    ...at('A1', 27),
    statement: 'In 2010, Bitcoin spread its blocks by gossip.',
    method: 'public record',
    verdict: 'right',
    reason:
      'It did, and had done so from the start: version 0.1.3, from 2009, already announces each new block to its peers.',
    provenance: 'source',
    sources: [
      'https://github.com/trottier/original-bitcoin/blob/92ee8d9a994391d148733da77e2bbc2f4acc43cd/src/main.cpp',
    ],
  },
  {
    ...at('A1', 28),
    statement: 'Consul made gossip popular for service discovery in 2015.',
    method: 'public record',
    verdict: 'plausible',
    reason: 'Consul was first released in April 2014. That does not rule out that it became popular a year later.',
    provenance: 'source',
    sources: ['https://github.com/hashicorp/consul/blob/000ca15db7d64606168c183dfcabd95740396fab/CHANGELOG.md'],
  },
  {
    ...at('A1', 29),
    statement: 'The contact tracing apps of 2020 use gossip-like protocols.',
    method: 'public record',
    verdict: 'dubious',
    reason:
      'Phones do exchange beacons with whoever is near, which resembles gossip, but they do not pass them on. With Exposure Notification and with Aarogya Setu, alerts go through a server.',
    provenance: 'source',
    sources: [
      'https://github.com/google/exposure-notifications-server',
      'https://github.com/nic-delhi/AarogyaSetu_Android/blob/b81f31a4a1e1/app/src/main/java/nic/goi/aarogyasetu/utility/UploadDataUtil.kt',
    ],
  },
  {
    ...at('A1', 42),
    statement:
      'The spread of gossip can be modeled by the SIR equations, with a rate β of gossiping and a rate γ of stopping.',
    method: 'simulation',
    verdict: 'right',
    reason:
      'The document describes nodes that stop after some time (line 93), and for those the equations predict the share that stays uninformed. Variants that stop after redundant contacts need a different equation, and reach more nodes.',
    provenance: 'formula',
    experiment: 'demers-rumor-tables',
    run: stoppingRateRun,
  },
  {
    ...at('A1', 54),
    statement: 'In a well-connected network, gossip reaches every node in O(log n) rounds with high probability.',
    method: 'simulation',
    verdict: 'right',
    reason:
      'True for complete graphs and expanders. Connectivity matters: a ring needs a number of rounds proportional to n.',
    provenance: 'formula',
    experiment: 'spreading-rounds',
    run: logarithmicRun,
  },
  {
    ...at('A1', 56),
    statement:
      'As an intuition, the number of informed nodes about doubles each round, so reaching every node takes at least log2 n rounds.',
    method: 'simulation',
    verdict: 'right',
    reason:
      'The lower bound holds for push. Doubling ends once most nodes are informed, so push needs log2 n + ln n rounds.',
    provenance: 'formula',
    experiment: 'spreading-rounds',
    run: doublingRun,
  },
  {
    ...at('A1', 60, 'a'),
    statement: 'With pull, a node is still uninformed after k rounds with probability (1 − 1/n)^k.',
    method: 'simulation',
    verdict: 'wrong',
    reason:
      'That is the probability of never contacting one particular node. Any informed node is enough, and their number grows, so the uninformed share is squared each round. The O(log n) rounds on the next line are right.',
    provenance: 'formula',
    experiment: 'pull-survival',
    run: pullFormulaRun,
  },
  {
    ...at('A1', 60, 'b'),
    statement: 'With pull, uninformed nodes get the update from randomly chosen informed nodes.',
    method: 'formula',
    verdict: 'right',
    reason:
      'The pseudocode at line 127 spells it out: a node picks any neighbor, and gets the update if that neighbor has it.',
    provenance: 'formula',
    sources: [DEMERS],
  },
  {
    ...at('A1', 62),
    statement: 'Pull takes O(log n) rounds.',
    method: 'simulation',
    verdict: 'right',
    reason: 'It takes about log2 n + log2 ln n + 1 rounds.',
    provenance: 'formula',
    experiment: 'spreading-rounds',
    run: pullRoundsRun,
  },
  {
    ...at('A1', 64),
    statement: 'With push, informed nodes pass the update to randomly chosen uninformed nodes.',
    method: 'formula',
    verdict: 'right',
    reason:
      'The pseudocode at line 109 spells it out: a node picks any neighbor. The document also names the messages wasted on informed nodes.',
    provenance: 'formula',
    sources: [DEMERS],
  },
  {
    ...at('A1', 66),
    statement: 'Push takes O(log n + log log n) rounds.',
    method: 'simulation',
    verdict: 'right',
    reason:
      'That equals O(log n), which holds. The exact form for push is log2 n + ln n; a log log term appears with pull and push-pull.',
    provenance: 'formula',
    experiment: 'spreading-rounds',
    run: pushFormRun,
  },
  {
    ...at('A1', 69),
    statement: 'Push-pull is the best of the three in every phase, with O(log n) rounds.',
    method: 'simulation',
    verdict: 'right',
    reason: 'True for rounds: log3 n + log2 ln n. It is efficient in messages only with a stopping rule.',
    provenance: 'formula',
    experiment: 'spreading-rounds',
    run: pushPullRun,
  },
  {
    ...at('A1', 94),
    statement:
      'In rumor mongering, nodes stop spreading after some time, and the rumor reaches all nodes in O(log n) time.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'It holds with high probability if each node spreads for a number of rounds that grows with log n. With an early stop some nodes never receive the rumor, which is why Demers et al. back it up with anti-entropy.',
    provenance: 'source',
    experiment: 'demers-rumor-tables',
    run: rumorResidueRun,
  },
  {
    ...at('A1', 137),
    statement: 'Pull regulates itself, because only nodes that lack the update ask for it.',
    method: 'formula',
    verdict: 'plausible',
    reason:
      'That is true of the document’s model, which has one update that all nodes expect. If nodes cannot know that an update exists, all of them must keep polling.',
    provenance: 'formula',
    sources: [DEMERS],
  },
  {
    ...at('A1', 140),
    statement: 'Pull starts slowly: at first, the number of informed nodes grows only linearly.',
    method: 'simulation',
    verdict: 'wrong',
    reason:
      'It about doubles each round, as with push, and pull finishes sooner. It is true that the start can be delayed, because the first rounds of pull may inform no node.',
    provenance: 'pilot',
    experiment: 'spreading-rounds',
    run: pullIsSlowRun,
  },
  {
    ...at('A1', 195),
    statement: 'Sending to several neighbors instead of one makes gossip resilient.',
    method: 'simulation',
    verdict: 'right',
    reason: 'With fanout f and loss rate ε, every node is reached with probability e^(−n·e^(−f(1 − ε))).',
    provenance: 'formula',
    experiment: 'infect-and-die',
  },
  {
    ...at('A1', 236),
    statement: 'Informing n nodes takes at least n − 1 messages.',
    method: 'formula',
    verdict: 'right',
    reason: 'Every other node must receive a message, and a tree needs no more than that.',
    provenance: 'formula',
    run: minMessagesRun,
  },
  {
    ...at('A1', 238),
    statement: 'Gossip sends O(n log n) messages.',
    method: 'simulation',
    verdict: 'right',
    reason: 'True for push. Push-pull with the median-counter stopping rule needs O(n log log n) (Karp et al. 2000).',
    provenance: 'source',
    experiment: 'spreading-rounds',
    run: pushMessagesRun,
  },
  {
    ...at('A1', 244),
    statement: 'With a fixed bandwidth B, the time to reach n nodes grows at least like n/B + log n.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'The document does not say whose bandwidth B is. The bound holds if all nodes share B, or if one node sends everything. If each node has its own B and forwards blocks, the time barely depends on n.',
    provenance: 'formula',
    experiment: 'large-messages',
    run: largeMessageRun,
  },
  {
    ...at('A1', 254),
    statement: 'Tolerating f failures with probability 1 − ε takes O(f log(1/ε)) additional messages per round.',
    method: 'formula',
    verdict: 'plausible',
    reason:
      'No source is given, but this is an upper bound, and less can be enough: in a random graph, each unit of additional fanout divides the probability of missing a node by about e.',
    provenance: 'formula',
    experiment: 'infect-and-die',
  },
  {
    ...at('A1', 2108),
    statement: 'Gossip converges in O(log n) time, and its message complexity is linear.',
    method: 'simulation',
    verdict: 'plausible',
    reason: 'The messages per round are linear in n. The total for one update is n log n with push, as line 238 says.',
    provenance: 'formula',
    experiment: 'spreading-rounds',
    run: linearMessagesRun,
  },
  {
    ...at('A1', 2124),
    statement: 'The document contains 5,247 words.',
    method: 'formula',
    verdict: 'dubious',
    reason:
      'The document does not say what it counts, and neither obvious count matches: it has 7,994 words with its code samples, and 3,893 without.',
    provenance: 'source',
    sources: ['The document, counted with wc -w'],
  },
]
