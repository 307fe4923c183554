import { roundsEstimate } from '../population/index.ts'
import { meanOfRoundRobin } from './swim/probing-models.ts'

/** A bar of a plot. If `expected` is omitted, the bar is compared with its claim's published value, if there is one. */
export type PlotRow = readonly [label: string, measure: string, expected?: number]

/** What an experiment asks, and how to read its result. */
export interface Summary {
  readonly question: string
  /** Explains the terms and the setup to a reader who has not read the paper. It states no result. */
  readonly background: string
  /**
   * Sentences that state the results, but no verdict. `{NAME}` stands for a measurement with its unit, `{NAME|n}` for
   * the bare number, and `{NAME|%}` for a share as a percentage.
   */
  readonly answer: string
  /** The title of the plot, with its unit. */
  readonly plot: string
  /** Set if the plotted values are shares, which are shown as percentages. */
  readonly isShare?: true
  /** Where the expected values come from. */
  readonly against: 'paper' | 'formula' | 'source code' | 'earlier run' | 'allowed' | 'required' | 'baseline'
  readonly rows: readonly PlotRow[]
}

const rows = <T>(values: readonly T[], row: (value: T) => PlotRow): PlotRow[] => values.map(row)

const PHI =
  "A phi detector turns the silence since a node's last heartbeat into a suspicion level, phi, and raises an alarm at a threshold."
const MESH = 'A GossipSub node forwards each message to a few peers, its mesh, and gossips only the id to some others.'

const DEMERS = {
  background:
    'Each of 1,000 sites that has the rumor calls one random site per round. A call is useless if that site has it already.',
  answer:
    'A site that stops after its first useless call leaves {t1-k1-residue|%} of the sites uninformed, and sends {t1-k1-traffic} updates. If it stops after five, {t1-k5-residue|%} are left, for {t1-k5-traffic} updates each.',
  plot: 'Sites that never hear the rumor (%), by useless calls before a site stops',
  isShare: true,
  against: 'paper',
  rows: rows([1, 2, 3, 4, 5], (k) => [k === 1 ? '1 call' : `${k} calls`, `t1-k${k}-residue`]),
} as const

const ROUNDS = {
  background:
    'In each round, every node calls a random peer. With push it gives the peer the rumor, and with pull it asks for it.',
  answer:
    'Among 1,000 nodes, push takes {push-1e3|n} rounds, pull {pull-1e3}, and both together {push-pull-1e3}. Among ten times as many, they take {push-1e4|n}, {pull-1e4} and {push-pull-1e4}.',
  plot: 'Rounds until every node is informed (the formula leaves out a small constant)',
  against: 'formula',
  rows: (['push', 'pull', 'push-pull'] as const).flatMap((mode): PlotRow[] => [
    [`${mode}, 1,000 nodes`, `${mode}-1e3`, roundsEstimate(mode, 1000)],
    [`${mode}, 10,000 nodes`, `${mode}-1e4`, roundsEstimate(mode, 10_000)],
  ]),
} as const

const MEDIAN_COUNTER = {
  background:
    'In the median counter algorithm, a node raises its counter when most peers that it meets have one at least as high, which means that the rumor is old news. At a limit, it soon stops.',
  answer:
    'With a limit of 2, a node sends the rumor {sent-c2} times, and {all-c2|%} of the runs reach every node. A limit of 5 costs {sent-c5} transmissions.',
  plot: 'Transmissions per node',
  against: 'earlier run',
  rows: rows([1, 2, 3, 4, 5], (limit) => [`counter limit ${limit}`, `sent-c${limit}`]),
} as const

const INFECT_AND_DIE = {
  background: 'A node that gets the message sends it to a few random peers, and never sends it again.',
  answer:
    'If each of 1,000 nodes tells two peers once, {coverage-f2|%} of them get the message, and with six peers {coverage-f6|%}. Every last node is reached in {all-f6|%} of the runs with six peers, and in {all-f12|%} with twelve.',
  plot: 'Runs that reach every node (%)',
  isShare: true,
  against: 'formula',
  rows: rows([6, 7, 8, 9, 10, 12], (fanout) => [`${fanout} peers`, `all-f${fanout}`]),
} as const

/** The summary of each experiment, by id. */
export const SUMMARIES: Readonly<Record<string, Summary>> = {
  'demers-rumor-tables': { ...DEMERS, question: 'If sites lose interest in a rumor, how many never hear it?' },
  'rumor-layer-demers': { ...DEMERS, question: "How many sites does hearsay's rumor plugin miss?" },
  'spreading-rounds': { ...ROUNDS, question: 'How many rounds of random calls does it take to inform every node?' },
  'rumor-layer-rounds': { ...ROUNDS, question: "How many rounds does hearsay's rumor plugin need to inform all?" },
  'karp-median-counter': { ...MEDIAN_COUNTER, question: 'Can nodes decide by themselves when to stop a rumor?' },
  'rumor-layer-median-counter': { ...MEDIAN_COUNTER, question: "Can hearsay's rumor plugin decide when to stop?" },
  'infect-and-die': { ...INFECT_AND_DIE, question: 'If each node passes a message on only once, who gets it?' },
  'rumor-layer-infect-and-die': {
    ...INFECT_AND_DIE,
    question: "If hearsay's rumor plugin passes a message on only once, who gets it?",
  },
  'pull-survival': {
    question: 'Once most sites have an update, is it faster to pull it or to push it?',
    background:
      'In a cycle of push, each site that has the update sends it to a random site. With pull, each site that lacks it asks one.',
    answer:
      'At the start, 10 % of the sites lack the update. One cycle of push leaves {pushAfter1|%}. One cycle of pull leaves {pullAfter1|%}, and a second one {pullAfter2|%}.',
    plot: 'Sites that still lack the update (%)',
    isShare: true,
    against: 'formula',
    rows: [
      ['push, one cycle', 'pushAfter1'],
      ['pull, one cycle', 'pullAfter1'],
      ['pull, two cycles', 'pullAfter2'],
    ],
  },
  'sir-model': {
    question: 'Do the equations of an epidemic predict how many nodes a rumor misses?',
    background:
      'The SIR model divides nodes into susceptible (no rumor yet), infected (spreading it) and removed (lost interest). Nodes call at a rate β and lose interest at a rate γ, so each makes β/γ calls.',
    answer:
      'If a node makes two calls on average before it loses interest, the simulation misses {missed, simulation, 2} of the nodes, and the equations predict {missed, equations, 2}. With five calls, they give {missed, simulation, 5} and {missed, equations, 5}.',
    plot: 'Nodes that never get the rumor (%)',
    isShare: true,
    against: 'formula',
    rows: rows([2, 3, 5], (calls) => [`${calls} calls per node`, `missed, simulation, ${calls}`]),
  },
  'rumor-layer-spatial': {
    question: 'What do sites gain and lose if they prefer to call nearby sites?',
    background: 'About 300 sites on two continents spread an update. In each cycle, every site calls one other.',
    answer:
      'With peers chosen at random, {compare-free-a0} calls per cycle cross the one link between two continents. A preference for nearby sites divides that by {spared}. The last site then waits {slower} times as long.',
    plot: 'Effect of preferring nearby sites, as a factor',
    against: 'paper',
    rows: [
      ['fewer long-distance calls', 'spared'],
      ['longer wait', 'slower'],
    ],
  },
  'rumor-layer-fewest-transmissions': {
    question: 'Can a simple counter reach every node more cheaply than the median counter?',
    background:
      "Both are rules for when to stop a rumor. The simple counter counts useless calls, to peers that have the rumor. With the median counter, nodes estimate the rumor's age together.",
    answer:
      'Nodes that push and pull, and stop after four useless calls, reach everyone in {all-k4|%} of the runs. Each sends the rumor {transmissions-k4} times, where the median counter needs 12.2.',
    plot: 'Transmissions per node, beside the median counter',
    against: 'baseline',
    rows: [
      ['push-pull', 'transmissions-k4'],
      ['pull only', 'transmissions-pull-k4'],
      ["hearsay's defaults", 'transmissions-defaults'],
    ],
  },
  swim: {
    question: 'How fast does SWIM notice a crash, and what does that cost as the group grows?',
    background:
      'In SWIM, each member pings one other member per period, such as a second, and suspects it if no answer comes.',
    answer:
      'Among 1,000 members, the first one notices a crash after {first detection, 1000}. A member sends {messages per member per period} messages per period, in groups of 8 to 512.',
    plot: 'Periods until the first member notices a crash',
    against: 'formula',
    rows: rows([8, 32, 128, 1000], (size) => [`${size} members`, `first detection, ${size}`, meanOfRoundRobin(size)]),
  },
  lifeguard: {
    question: 'How many false failure reports does Lifeguard prevent when some members are slow?',
    background:
      'In SWIM, a slow member misses the answers to its own probes, and blames healthy members. Lifeguard adds three remedies: a suspect is notified at once, a member that seems slow probes more patiently, and a suspicion lasts longer unless others confirm it.',
    answer:
      "Plain SWIM wrongly declares {swim FP per run} members dead per run. With all parts of Lifeguard, {lifeguard FP} of those mistakes remain, and it sends {lifeguard messages} of SWIM's messages.",
    plot: "False reports that remain, out of SWIM's (%)",
    against: 'paper',
    rows: [
      ['notifying the suspect', 'buddy FP'],
      ['adaptive probes', 'probe FP'],
      ['adaptive suspicion', 'suspicion FP'],
      ['all three', 'lifeguard FP'],
    ],
  },
  'lifeguard-cpu': {
    question: 'Does Lifeguard keep members that are short of CPU from causing false failure reports?',
    background:
      'In SWIM, a member without enough CPU misses the answers to its probes, and blames others. With Lifeguard, it notices its own slowness, and waits longer.',
    answer:
      "With up to 8 of 100 members starved, Lifeguard wrongly reports {Lifeguard, up to 8 stressed}. With 32 starved, it makes {Lifeguard relative to SWIM, 32 stressed} of plain SWIM's mistakes.",
    plot: "False reports that remain with 32 starved members, out of SWIM's (%)",
    against: 'paper',
    rows: [
      ['by any member', 'Lifeguard relative to SWIM, 32 stressed'],
      ['by healthy members', 'Lifeguard relative to SWIM at healthy, 32 stressed'],
    ],
  },
  flapping: {
    question: 'Can one overloaded member get healthy members declared dead?',
    background:
      "One of 128 members keeps freezing, so it misses the answers to its SWIM probes. With Lifeguard, which hearsay builds on, an accusation takes effect later unless others confirm it. Each observer's report counts.",
    answer:
      'With plain SWIM, healthy members wrongly report {false deaths at healthy members, SWIM}. With Lifeguard they report {false deaths at healthy members, Lifeguard|n}, and with hearsay {false deaths at healthy members, hearsay|n}.',
    plot: 'False reports of a death, summed over all healthy observers',
    against: 'allowed',
    rows: rows(['SWIM', 'Lifeguard', 'hearsay'], (name) => [name, `false deaths at healthy members, ${name}`]),
  },
  'phi-definition': {
    question: 'Does a phi threshold of n mean one false alarm in 10^n heartbeats?',
    background: PHI,
    answer:
      'A threshold of 1 promises one false alarm in 10 heartbeats, and the run has {mistakes-at-1|%} of that rate. A threshold of 4 promises one in 10,000, and the run has {mistakes-at-4|%} of that rate.',
    plot: 'False alarms, as a multiple of the promised rate',
    against: 'formula',
    rows: rows([0.5, 1, 2, 3, 4], (phi) => [`threshold ${phi}`, `mistakes-at-${phi}`]),
  },
  'phi-wan-trace': {
    question: 'On a link that loses heartbeats in bursts, does a higher phi threshold mean fewer false alarms?',
    background: `${PHI} A long burst of losses looks like a crash at any threshold.`,
    answer:
      'The link loses {loss|%} of the heartbeats, in {bursts} bursts. Raising the threshold from 0.5 to 2 leaves {mistakes-2-to-half|%} of the false alarms. Raising it from 8 to 12 leaves {mistakes-12-to-8|%}.',
    plot: 'False alarms that remain after raising the threshold (%)',
    isShare: true,
    against: 'allowed',
    rows: [
      ['from 0.5 to 2', 'mistakes-2-to-half', 0.5],
      ['from 8 to 12', 'mistakes-12-to-8', 0.99],
    ],
  },
  'phi-cassandra': {
    question: 'How long does Cassandra wait before it declares a silent node dead?',
    background: PHI,
    answer:
      'With its default threshold of 8, it waits for {convicts-at-8|n} mean heartbeat intervals. Right after a pause of its own, it declares {convictions-after-pause} nodes dead.',
    plot: 'Silence until the verdict, in mean heartbeat intervals',
    against: 'source code',
    rows: rows([5, 8, 12], (phi) => [`threshold ${phi}`, `convicts-at-${phi}`]),
  },
  'phi-akka': {
    question: "How fast does Akka's suspicion level, phi, rise when a heartbeat is late?",
    background: PHI,
    answer:
      "With a heartbeat every second, phi is {logistic-at-1200} after 1.2 s of silence, and {logistic-at-1700} after 1.7 s. That is an approximation: the exact formula gives {exact-at-1700} at 1.7 s. Akka's defaults first forgive a pause of 3 s, so its verdict comes after {default-conviction}.",
    plot: 'Phi, by the time since the last heartbeat',
    against: 'source code',
    rows: rows([1000, 1200, 1400, 1600, 1700], (ms) => [`${ms / 1000} s`, `logistic-at-${ms}`]),
  },
  'phi-wrong-tail': {
    question: 'What happens if a phi detector uses the wrong tail of its distribution?',
    background:
      'The suspicion level, phi, should come from the probability that a heartbeat arrives later than now. A common mistake uses the probability that it arrives earlier, so suspicion falls as the silence grows.',
    answer:
      'It detects {wrong-convicts|%} of the crashes, and suspects {wrong-accuses|%} of the healthy nodes. With the correct tail, those figures are {right-convicts|%} and {right-accuses|%}.',
    plot: 'Verdicts (%)',
    isShare: true,
    against: 'formula',
    rows: [
      ['wrong tail: crashes found', 'wrong-convicts'],
      ['wrong tail: healthy accused', 'wrong-accuses'],
      ['right tail: crashes found', 'right-convicts'],
      ['right tail: healthy accused', 'right-accuses'],
    ],
  },
  'phi-evidence': {
    question: 'Do heartbeats, in addition to probes, find a dead host sooner?',
    background:
      'With probes alone, a crash goes unnoticed until some member happens to ping that host. With heartbeats, a few members listen to each host all the time.',
    answer:
      'The first suspicion takes {defaults, memberlist: first suspicion, relative to probes|%} of the time that probes alone need. With 5 % packet loss, heartbeats cause {defaults: false suspicions per member per hour, loss 5 %|n} false suspicions per member and hour.',
    plot: 'Time until the first suspicion, beside probes alone (%)',
    isShare: true,
    against: 'baseline',
    rows: [
      ['typical crash', 'defaults, memberlist: first suspicion, relative to probes', 1],
      ['slowest 1 %', 'defaults, memberlist: first suspicion, p99, relative to probes', 1],
    ],
  },
  'phi-adaptive': {
    question: 'On a lossy network, what does a phi threshold gain by adapting itself?',
    background: PHI,
    answer:
      'A fixed threshold raises {fixed: false alarms per member per hour|n} false alarms per member and hour. An adaptive one raises {false alarms, relative to fixed|%} of those, and takes {time to the alarm, relative to fixed|n} times as long to notice a dead host.',
    plot: 'The adaptive threshold, beside the fixed one (%)',
    isShare: true,
    against: 'baseline',
    rows: [
      ['false alarms', 'false alarms, relative to fixed', 1],
      ['time to notice', 'time to the alarm, relative to fixed', 1],
    ],
  },
  'rapid-conflicts': {
    question: "When two nodes fail together, how often does Rapid's first proposal miss one of them?",
    background:
      'Rapid, a membership protocol, collects alerts about failed nodes, and then proposes to remove them all in one step. Waiting for more alerts gives a second failure time to be noticed.',
    answer:
      'Ten observers watch each node. If a removal needs alerts from six of them, {conflicts H-L 6-4 F 2} of the proposals are incomplete. If it needs nine, {conflicts H-L 9-4 F 2} are.',
    plot: 'Incomplete proposals (%)',
    against: 'earlier run',
    rows: rows([6, 7, 8, 9], (alerts) => [`${alerts} alerts needed`, `conflicts H-L ${alerts}-4 F 2`]),
  },
  hyparview: {
    question: 'Do broadcasts still arrive right after most nodes have failed?',
    background:
      'In both protocols, a node knows only a few peers. HyParView keeps connections to them, and replaces a broken one at once. Cyclon only swaps some peers in periodic cycles.',
    answer:
      'After 70 % of the nodes fail, HyParView reaches {hyparview: reliability, 70 % failed} of the survivors, and the older Cyclon {cyclon: reliability, 70 % failed}. HyParView is back to its former reach after {hyparview: cycles to heal, 70 % failed}, and Cyclon after {cyclon: cycles to heal, 70 % failed|n}.',
    plot: 'Survivors that a broadcast reaches (%)',
    against: 'paper',
    rows: ['HyParView', 'Cyclon'].flatMap((name) =>
      rows([10, 50, 70], (share) => [
        `${name}, ${share} % failed`,
        `${name.toLowerCase()}: reliability, ${share} % failed`,
      ]),
    ),
  },
  plumtree: {
    question: 'Can a broadcast cost as little as a tree, and survive failures like a flood?',
    background:
      'A flood forwards each message to all neighbors. Plumtree forwards it along a tree, and sends only its id on the other links, so that a node can ask for what it missed.',
    answer:
      'A flood sends the payload {eager: payloads} times. Plumtree sends one copy to each node, {s-s: payloads beyond n - 1} duplicates, and {s-s: control} short announcements. Right after 30 % of the nodes fail, it reaches {right after 30 % fail} of the rest.',
    plot: "Messages per broadcast (the paper's are for 10,000 nodes)",
    against: 'paper',
    rows: [
      ['flood: duplicates included', 'eager: payloads'],
      ['Plumtree: duplicates', 's-s: payloads beyond n - 1'],
      ['Plumtree: announcements', 's-s: control'],
    ],
  },
  cyclon: {
    question: 'If nodes keep swapping neighbors, is every node known equally well?',
    background:
      'In Cyclon, each node knows 20 others, and swaps some of them with a neighbor in every cycle. A node that few others know could be cut off, so a small spread is better.',
    answer:
      'Each node is known by 20 others on average, give or take {in-degree, s.d.}; in a random graph, that spread is 4.47. After half of the nodes crash, the last link to a dead one is gone in {cycles until no link is dead}.',
    plot: 'Spread of how many know a node, beside a random graph',
    against: 'baseline',
    rows: [['standard deviation', 'in-degree, s.d.', 4.47]],
  },
  scuttlebutt: {
    question: 'What happens when nodes make more updates than their gossip can carry?',
    background:
      'In Scuttlebutt, nodes exchange missing updates in packets of a fixed size, the MTU. For a minute, they want to make twice as many updates as fit. Flow control makes them slow down.',
    answer:
      'Without flow control, the most delayed update waits for {maximum staleness, no flow control|n} s. With it, that wait is {maximum staleness, flow control|n} s, against {maximum staleness before, flow control|n} s before the overload. The nodes then share the capacity with a fairness of {minimum fairness}, where 1 means equal shares.',
    plot: 'Longest wait of an update, in seconds',
    against: 'baseline',
    rows: [
      ['before the overload', 'maximum staleness before, flow control'],
      ['overload, no flow control', 'maximum staleness, no flow control'],
      ['overload, flow control', 'maximum staleness, flow control'],
    ],
  },
  aggregation: {
    question: 'How fast can nodes compute an average without a coordinator?',
    background:
      'Each node starts with a number. In push-sum, it repeatedly gives half of a sum and of a weight to a random peer, and their ratio approaches the average. The variance measures how far the nodes still disagree.',
    answer:
      'With push-sum, all 1,000 nodes are within 1 % of the average after {push-sum, rounds to 1e-2}. Each further digit takes {push-sum, rounds per digit}. If random pairs average their values instead, one cycle leaves {variance left, random|%} of the variance.',
    plot: 'Variance that remains after one cycle of averaging (%)',
    isShare: true,
    against: 'formula',
    rows: [
      ['random pairs', 'variance left, random'],
      ['each node calls one', 'variance left, sequential, first cycle'],
      ['perfect pairing', 'variance left, matching'],
    ],
  },
  coordinates: {
    question: 'Can nodes predict the round-trip time between any two of them from coordinates?',
    background:
      'With Vivaldi, each node moves itself on a map after every ping, until distances on the map match round-trip times.',
    answer:
      'For nodes on a grid, the predictions are off by {grid, mean|%} on average. For random round-trip times, which fit no map, they are off by {random, mean|%}.',
    plot: 'Mean error of the predicted round-trip times (%)',
    isShare: true,
    against: 'source code',
    rows: [
      ['two sites', 'split, mean'],
      ['a grid', 'grid, mean'],
      ['a line', 'line, mean'],
      ['a circle', 'circle, mean'],
      ['random', 'random, mean'],
    ],
  },
  'endpoint-gossip': {
    question: "What does Cassandra's gossip cost, and how fast is it?",
    background:
      'Once per second, each node compares versions with a random peer, in three messages. A node whose heartbeat counter stops rising is declared dead.',
    answer:
      'Each node sends {messages, per node per second} messages per second. A new value reaches all 300 nodes in {time to spread a value}. Half of the nodes have noticed a crash after {conviction, median}.',
    plot: 'Seconds until a value is everywhere, beside the slower case of calls at random times',
    against: 'formula',
    rows: [['300 nodes', 'time to spread a value']],
  },
  'reconcile-rateless': {
    question: 'How much must two replicas send to find their differences, if they do not know how many there are?',
    background:
      'One replica streams coded symbols, each a mix of many items, until the other can work out the differences. One symbol per difference would be ideal. A Merkle trie compares a tree of hashes instead.',
    answer:
      'A rateless code needs {overhead, 8 differ} symbols per differing item if 8 differ, and {overhead, 100000 differ} if 100,000 do. A Merkle trie needs {bytes, trie to coded symbols} times as many bytes.',
    plot: 'Coded symbols per differing item, beside the limit for many items',
    against: 'formula',
    rows: rows([2, 8, 32, 256, 100_000], (count) => [`${count} items differ`, `overhead, ${count} differ`, 1.35]),
  },
  'reconcile-fixed-size': {
    question: 'How large must an invertible Bloom table be to reveal the differences between two sets?',
    background:
      'Each side adds its items into a table of a fixed size. Subtracting the tables leaves only the differences, which can be read out (decoded) if there are enough cells.',
    answer:
      'Theory puts the threshold at 1.22 cells per difference. For 10,000 differences and 1.35 cells each, {decode-at-1.35|%} of the tables decode, and with 1.15 cells {decode-at-1.15|%}. For only ten differences, a table needs {few-symbols} cells for each.',
    plot: 'Tables that decode (%)',
    isShare: true,
    against: 'formula',
    rows: [
      ['3 % below the threshold', 'below-3', 0],
      ['3 % above the threshold', 'above-3', 1],
    ],
  },
  'reconcile-ranges': {
    question: 'What does it cost to find differences by splitting the key ranges whose hashes differ?',
    background:
      'Two replicas compare one hash of all items. If it differs, they split the range into 16 parts, and repeat that for each part that differs.',
    answer:
      'Among 131,072 items, finding one difference takes {bytes, 1 differ} bytes, and finding 4,096 takes {bytes, 4096 differ}. The comparison gets {incorrect keys} keys wrong.',
    plot: 'Bytes exchanged, beside sending every item',
    against: 'baseline',
    rows: rows([1, 64, 4096], (count) => [`differences: ${count}`, `bytes, ${count} differ`, 32 * 131_072]),
  },
  'reconcile-merkle': {
    question: 'How much intact data does a repair by Merkle tree send along with the damaged data?',
    background:
      'Two replicas compare a tree of hashes from the root down, to find where they differ. Each leaf covers many partitions, which are groups of rows.',
    answer:
      "A tree of Cassandra's size resends a whole leaf, so one damaged partition in a million brings {over-streamed, 1 damaged|n} intact ones with it. hearsay's tree descends to the key, and finds it with {bytes, 1 damaged}.",
    plot: 'Intact partitions sent with one damaged partition',
    against: 'formula',
    rows: [
      ['stopping at the leaves', 'over-streamed, 1 damaged'],
      ['descending to the keys', 'extra keys reported'],
    ],
  },
  'anti-entropy': {
    question: 'How does a database repair a replica without flooding the network or losing writes?',
    background: 'Anti-entropy is repair in the background: two replicas compare their data, and fetch what they lack.',
    answer:
      'By comparing hashes of ever smaller key ranges, as in a Merkle tree, two replicas of 5,000 kB repair one changed key with {one-key} of traffic. Throttled to 100 kB/s, an empty replica has its urgent keys after {orders-last}, or after {orders-first} if they have priority. When both replicas add to the same shopping carts, keeping the last write loses {last-writer} of the items, and merging loses {merged}.',
    plot: 'Seconds until an empty replica has the keys, beside bytes divided by bandwidth',
    against: 'formula',
    rows: [
      ['all keys', 'all'],
      ['urgent keys, no priority', 'orders-last'],
      ['urgent keys, with priority', 'orders-first'],
    ],
  },
  'death-certificates': {
    question: 'Does a deleted key come back when a node that missed the deletion returns?',
    background:
      'A replica cannot distinguish a key that it deleted from one that it has not received yet, unless it keeps a record of the deletion: a tombstone, or death certificate.',
    answer:
      'If no node has kept a record of the deletion, {without|%} of the keys come back. If even one node has, {one-site|%} do. hearsay adds a safeguard for records that have expired: it sets doubtful keys aside, and {expired|%} come back.',
    plot: 'Deleted keys that come back (%)',
    isShare: true,
    against: 'paper',
    rows: [
      ['no record kept', 'without', 1],
      ['a record on one node', 'one-site'],
      ['records on all nodes', 'kept'],
    ],
  },
  'corrupted-state': {
    question: 'How far does one flipped bit spread through gossip?',
    background:
      'One packet with news about a member is damaged on its way. Its receiver passes on whatever it accepts.',
    answer:
      'Without checksums, a flipped bit in a name makes {without checksums|%} of the members list a member that does not exist. With checksums, a flipped bit corrupts {with checksums|%} of the members.',
    plot: 'Members with corrupt state (%), beside all and none',
    isShare: true,
    against: 'baseline',
    rows: [
      ['without checksums', 'without checksums'],
      ['with checksums', 'with checksums'],
    ],
  },
  'consistent-hashing': {
    question: 'How evenly does a hash ring spread keys, and how many move when a node joins?',
    background:
      'Nodes and keys are hashed to points on a circle, and a key belongs to the next node. Ideally, an eleventh node takes one key in eleven, or 9.1%.',
    answer:
      "With one point per node, a node's load typically differs from the mean by {deviation-1|%}, and with 1,000 points by {deviation-1000|%}. An eleventh node takes {moved-ring|%} of the keys, and {strayed-ring} keys move between the old nodes.",
    plot: "Standard deviation of a node's load (%)",
    isShare: true,
    against: 'paper',
    rows: rows([1, 10, 100, 1000], (points) => [`points per node: ${points}`, `deviation-${points}`]),
  },
  maelstrom: {
    question: "How do messages and latency trade off in Maelstrom's broadcast challenge?",
    background:
      'Maelstrom is a test bench for distributed systems. Clients give values to 25 nodes, whose links take 100 ms, and each value must reach all. Half of the operations are reads, which send nothing.',
    answer:
      'If all 25 nodes flood each other, an operation costs {total: messages/op}, and the last read misses a new value after {total: median}. Along a tree it costs {tree4: messages/op|n}, and takes {tree4: median}. hearsay needs {default: messages/op} and {default: median}.',
    plot: 'Messages per operation, by the shape of the flood',
    against: 'paper',
    rows: [
      ['all to all', 'total: messages/op'],
      ['a grid', 'grid: messages/op'],
      ['a tree', 'tree4: messages/op'],
    ],
  },
  'bitcoin-compact-blocks': {
    question: 'How much is saved by sending a block as short ids of transactions that peers already have?',
    background:
      'Bitcoin nodes have received most transactions of a block before it is mined. A node either sends the short block unasked, which takes half a round trip, or announces it and waits for a request.',
    answer:
      'A block of 1 MB shrinks to {bytes}, or {share} of its size. Sent unasked, it arrives in {high} round trips, or in {high-missing} if the receiver lacks a transaction.',
    plot: 'Round trips until a peer has the block',
    against: 'formula',
    rows: [
      ['sent unasked', 'high'],
      ['announced first', 'low'],
      ['unasked, one missing', 'high-missing'],
      ['announced, one missing', 'low-missing'],
    ],
  },
  'bitcoin-dandelion': {
    question: 'Can a node hide that it sent a transaction, by first passing it along a random path?',
    background:
      'A fifth of the nodes are spies. In Dandelion++, a transaction goes from one node to the next for a while, and only then is flooded to everyone.',
    answer:
      'Spies who blame the first node that they hear from are right {precision-flood|%} of the time with flooding. After a path of {stem-hops}, they are right {precision-stem|%} of the time. If some nodes drop what they should pass on, a message still reaches {black-hole-reach|%} of the nodes.',
    plot: 'Senders that the spies identify (%)',
    isShare: true,
    against: 'paper',
    rows: [
      ['flooding', 'precision-flood'],
      ['a random path first', 'precision-stem'],
    ],
  },
  'bitcoin-erlay': {
    question: 'What is saved if nodes compare their sets of transactions, and do not announce each one to every peer?',
    background:
      'With flooding, a Bitcoin node announces each transaction on every connection. With Erlay, it announces it on few, and regularly exchanges short summaries on the others.',
    answer:
      'Erlay saves {saving|%} of the bytes of the announcements. One more connection costs {growth|%} of what it costs with flooding. A transaction takes {latency} times as long to spread.',
    plot: "Erlay's gain and its price, as a share of flooding's bytes and time (%)",
    isShare: true,
    against: 'paper',
    rows: [
      ['gain: bytes saved', 'saving'],
      ['price: total time to spread', 'latency'],
    ],
  },
  'large-messages': {
    question: 'Does latency or bandwidth decide how fast a message spreads?',
    background:
      'A message of 200 bytes and one of 1 MB are relayed among 100 nodes. Then the network is made worse in one of two ways.',
    answer:
      'Twice the latency makes a small message take {small-by-latency} as long, and one of 1 MB {large-by-latency}. A quarter of the bandwidth makes them take {small-by-bandwidth|n} and {large-by-bandwidth} as long.',
    plot: 'Slowdown, as a factor',
    against: 'formula',
    rows: [
      ['small, more latency', 'small-by-latency'],
      ['small, less bandwidth', 'small-by-bandwidth'],
      ['large, more latency', 'large-by-latency'],
      ['large, less bandwidth', 'large-by-bandwidth'],
    ],
  },
  'gossipsub-parameters': {
    question: "Does hearsay's GossipSub behave as the specification's parameters imply?",
    background: MESH,
    answer:
      "Of its defaults, {defaults that differ} differ from the specification. One node's gossip misses a given peer {missed by three rounds|%} of the time, but that peer hears from many other nodes too. With Ethereum's settings, a mesh has {mesh with Ethereum’s settings}.",
    plot: 'Peers outside the mesh that gossip misses (%)',
    isShare: true,
    against: 'formula',
    rows: [['after three rounds', 'missed by three rounds']],
  },
  'gossipsub-simsub': {
    question: 'How many copies does GossipSub send to reach every node?',
    background: `${MESH} Since version 1.1, a publisher sends to all of its peers. hearsay can also send only ids on links that bring duplicates.`,
    answer:
      "Among 1,000 nodes, {delivered, v1.0, 1000|%} of the messages arrive, the slowest after {longest, v1.0, 1000}. A node gets {copies, v1.0, 1000|n} copies of each message, where one would be enough. With hearsay's option, it gets {copies, lazy, 1000|n}.",
    plot: 'Copies of each message that a node gets',
    against: 'paper',
    rows: [
      ['version 1.0', 'copies, v1.0, 1000', 6.3],
      ['version 1.1', 'copies, v1.1, 1000', 6.4],
      ["hearsay's option", 'copies, lazy, 1000'],
    ],
  },
  'gossipsub-dont-want': {
    question: 'How many duplicates are avoided if nodes announce which messages they already have?',
    background: MESH,
    answer:
      'Announcing them avoids {duplicates saved, large|%} of the duplicates of 128 KiB messages, and {duplicates saved, small|%} for small ones, which are not announced. The slower deliveries take {p95, large, times|%} of their former time.',
    plot: 'Duplicates avoided (%)',
    isShare: true,
    against: 'required',
    rows: [
      ['large messages', 'duplicates saved, large', 0.2],
      ['small messages', 'duplicates saved, small'],
    ],
  },
  'gossipsub-attacks': {
    question: 'Does peer scoring keep GossipSub working when fake nodes outnumber the honest ones?',
    background:
      'Fake nodes connect to honest ones, and then drop their messages. With scoring, each node rates its peers by what they deliver, and replaces the bad ones.',
    answer:
      'With scoring, {delivered, eclipse of the network|%} of the messages arrive when fake nodes surround all honest ones, and {delivered, cold boot|%} when they are there from the start. The limits are a loss of 5% and a delay of 6 s. Without scoring, the damage in those two attacks is {v1.0 beyond its limit, eclipse of the network|n} and {v1.0 beyond its limit, cold boot|n} times the limit.',
    plot: "Slowest delivery with scoring in ms, beside the paper's deadline",
    against: 'allowed',
    rows: [
      ['surrounding one publisher', 'longest, eclipse of a publisher'],
      ['surrounding all nodes', 'longest, eclipse of the network'],
      ['there from the start', 'longest, cold boot'],
      ['honest at first', 'longest, covert flash'],
    ],
  },
}
