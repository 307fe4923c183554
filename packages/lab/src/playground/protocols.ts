import type { Command, Lie, ProtocolId } from './run.ts'

/** Describes one setting of a protocol. The settings form is generated from these descriptions. */
export type Setting = { readonly key: string; readonly label: string; readonly help: string } & (
  | { readonly type: 'boolean'; readonly default: boolean }
  /** An integer. */
  | {
      readonly type: 'number'
      readonly default: number
      readonly min: number
      readonly max: number
      readonly unit: string
    }
  | {
      readonly type: 'choice'
      readonly default: string
      readonly choices: readonly { readonly value: string; readonly label: string }[]
    }
)

/** A protocol that a run can use. */
export interface ProtocolInfo {
  readonly label: string
  readonly description: string
  /** The default and maximum number of nodes. The minimum is always 2. */
  readonly nodes: { readonly default: number; readonly max: number }
  /** The default of `network.latencyMs`. */
  readonly latencyMs: number
  /** The maximum total number of messages or writes in one run. */
  readonly maxMessages: number
  readonly settings: readonly Setting[]
  /** The kinds of action that the protocol supports. */
  readonly actions: readonly Command['kind'][]
  /** The kinds of lie that a node can tell in this protocol. The list excludes `none`. */
  readonly lies: readonly Lie[]
}

const flag = (key: string, label: string, value: boolean, help: string): Setting => ({
  type: 'boolean',
  key,
  label,
  default: value,
  help,
})

function number(
  key: string,
  label: string,
  [min, value, max]: readonly [number, number, number],
  unit: string,
  help: string,
): Setting {
  return { type: 'number', key, label, default: value, min, max, unit, help }
}

/** Creates a multiple-choice setting. The first choice is the default. */
function choice(key: string, label: string, labels: Readonly<Record<string, string>>, help: string): Setting {
  const choices = Object.entries(labels).map(([value, text]) => ({ value, label: text }))
  return { type: 'choice', key, label, default: choices[0]?.value ?? '', choices, help }
}

const FAULTS = ['crash', 'restart', 'pause', 'resume', 'partition', 'heal', 'loss', 'latency', 'liar', 'slow'] as const

const STOP_RULES = {
  'no-end': 'After 60 rounds',
  'feedback-coin': 'With probability 1/k after a useless call',
  'feedback-counter': 'After k useless calls',
  'blind-coin': 'With probability 1/k after each round',
  'blind-counter': 'After k rounds',
}

const HYPARVIEW = [
  number('activeSize', 'Active view', [2, 5, 10], 'peers', 'The neighbors that a node is connected to.'),
  number('passiveSize', 'Passive view', [1, 30, 60], 'peers', 'The spare peers that replace failed neighbors.'),
]

const MEMBERSHIP = [
  number('probeIntervalMs', 'Probe interval', [200, 1000, 5000], 'ms', 'A probe times out after half of it.'),
  number('indirectChecks', 'Indirect probes', [0, 3, 10], 'members', 'The members that retry an unanswered probe.'),
  number(
    'suspicionMult',
    'Suspicion timeout',
    [1, 4, 10],
    '×',
    'The time to refute, in probe intervals. Without hearsay’s extensions, times log10(nodes).',
  ),
  flag(
    'lifeguard',
    'Lifeguard',
    true,
    'A slow node doubts itself, and a suspicion expires later unless others confirm it.',
  ),
  flag(
    'extensions',
    'hearsay’s extensions',
    true,
    'Retries probes over TCP, gossips at once and notifies suspects. Off, the nodes follow the papers.',
  ),
  flag('accrual', 'Phi accrual heartbeats', false, 'Three members also monitor each member’s heartbeats.'),
  number(
    'phiThreshold',
    'Phi threshold',
    [1, 8, 16],
    'φ',
    'With heartbeats, the level at which silence causes a suspicion.',
  ),
  flag('strict', 'Strict mode', false, 'Members sign their claims, and each may start only a few suspicions.'),
]

const PARTITION_GUARD = flag(
  'partitionGuard',
  'Partition guard',
  false,
  'Nodes detect that they are in a minority, and then reject writes and give up their keys.',
)

const OVERLAY = { nodes: { default: 60, max: 1000 }, latencyMs: 100, maxMessages: 200, lies: ['withhold'] } as const
const WHOLE_NODES = { nodes: { default: 24, max: 200 }, latencyMs: 40, maxMessages: 3000, lies: ['accuse'] } as const

/** The playground's protocols. Each one runs the library's production code. */
export const PROTOCOLS: Readonly<Record<ProtocolId, ProtocolInfo>> = {
  rumor: {
    label: 'Rumor spreading',
    description: 'In each round, every node calls random peers to push a rumor, to pull it, or both.',
    nodes: { default: 200, max: 5000 },
    latencyMs: 200,
    maxMessages: 50,
    settings: [
      choice(
        'mode',
        'Mode',
        { push: 'Push', pull: 'Pull', 'push-pull': 'Push-pull' },
        'Which side of a call sends the rumor.',
      ),
      number('fanout', 'Fanout', [1, 1, 8], 'peers', 'The peers that a node calls in each round.'),
      choice(
        'stop',
        'Stop spreading',
        STOP_RULES,
        'When a node loses interest. A call is useless if the peer had the rumor.',
      ),
      number(
        'k',
        'k',
        [1, 2, 20],
        '',
        'The parameter of the stopping rule. A larger k misses fewer nodes and sends more.',
      ),
      flag('preferZone', 'Prefer the same zone', false, 'Four calls in five stay within the caller’s zone.'),
      number('roundMs', 'Round', [200, 1000, 5000], 'ms', 'The time between a node’s calls.'),
    ],
    actions: [...FAULTS, 'publish', 'burst'],
    lies: ['withhold'],
  },
  hyparview: {
    ...OVERLAY,
    label: 'HyParView flooding',
    description: 'Each node floods messages to a few neighbors, and replaces failed ones from a list of spares.',
    settings: HYPARVIEW,
    actions: [...FAULTS, 'leave', 'publish', 'burst'],
  },
  plumtree: {
    ...OVERLAY,
    label: 'Plumtree',
    description:
      'Duplicates prune a HyParView overlay to a tree. The other links carry announcements, which repair it.',
    settings: [
      ...HYPARVIEW,
      number(
        'graftTimeoutMs',
        'Graft timeout',
        [50, 1000, 5000],
        'ms',
        'How long a node waits for an announced message before it asks for it.',
      ),
    ],
    actions: [...FAULTS, 'leave', 'publish', 'burst'],
  },
  gossipsub: {
    ...OVERLAY,
    label: 'GossipSub',
    description: 'Ethereum’s pub/sub: messages flood a mesh of fixed degree, and other peers get announcements.',
    nodes: { default: 60, max: 500 },
    settings: [
      number('degree', 'Mesh degree', [2, 6, 12], 'peers', 'The peers to which a node forwards each message.'),
      flag(
        'scoring',
        'Peer scoring',
        true,
        'Peers that send invalid messages are removed from the mesh, and then ignored.',
      ),
    ],
    actions: [...FAULTS, 'publish', 'burst'],
    lies: ['withhold', 'corrupt'],
  },
  swim: {
    ...WHOLE_NODES,
    label: 'SWIM membership',
    description: 'Whole hearsay nodes probe each other, and gossip about suspects and failures.',
    settings: [...MEMBERSHIP, PARTITION_GUARD],
    actions: [...FAULTS, 'leave'],
  },
  topics: {
    ...WHOLE_NODES,
    label: 'Pub/sub topics',
    description: 'Whole hearsay nodes subscribe to a topic, validate its messages and recover those that they miss.',
    settings: [
      flag(
        'quarantine',
        'Quarantine',
        true,
        'A node stops listening to a member that keeps publishing invalid messages.',
      ),
      flag(
        'stormControl',
        'Storm control',
        true,
        'An overloaded node handles probes before user events, and gives each sender an equal share.',
      ),
      number('handlerMs', 'Handler time', [0, 0, 50], 'ms', 'The CPU time that a subscriber needs for each message.'),
      flag(
        'userEvents',
        'User events',
        false,
        'Sends the messages as user events instead. They are gossiped over UDP, and are not validated.',
      ),
      ...MEMBERSHIP,
    ],
    actions: [...FAULTS, 'leave', 'publish', 'burst'],
    lies: ['accuse', 'corrupt'],
  },
  store: {
    ...WHOLE_NODES,
    label: 'Replicated store',
    description: 'Whole hearsay nodes replicate a key-value store. Anti-entropy repairs what pushing has missed.',
    settings: [
      flag('push', 'Push writes', true, 'New writes are sent at once. Off, only anti-entropy spreads them.'),
      number(
        'periodMs',
        'Anti-entropy period',
        [200, 1000, 30_000],
        'ms',
        'The time between comparisons with a random peer.',
      ),
      PARTITION_GUARD,
      ...MEMBERSHIP,
    ],
    actions: [...FAULTS, 'leave', 'write', 'burst'],
  },
  ring: {
    ...WHOLE_NODES,
    label: 'Hash ring',
    description: 'Whole hearsay nodes divide keys among themselves. Only the keys of a failed member move.',
    nodes: { default: 12, max: 50 },
    settings: [PARTITION_GUARD, ...MEMBERSHIP],
    actions: [...FAULTS, 'leave'],
  },
  sale: {
    ...WHOLE_NODES,
    label: 'Flash sale',
    description: 'Whole hearsay nodes sell from one stock without a coordinator. Each write is an order for one unit.',
    nodes: { default: 8, max: 50 },
    settings: [
      number('units', 'Stock', [1, 100, 3000], 'units', 'The units that are for sale.'),
      flag('escrow', 'Escrow', true, 'A node sells only its own share. Off, it sells while its counter is above zero.'),
      ...MEMBERSHIP,
    ],
    actions: [...FAULTS, 'leave', 'write', 'burst'],
  },
}
