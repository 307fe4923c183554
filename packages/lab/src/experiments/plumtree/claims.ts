import type { Band, Claim, Provenance } from '../experiment.ts'

/**
 * The sizes of the mass failures, as percentages of all nodes. Reliability is measured immediately after each failure.
 */
export const FAILED_RIGHT_AFTER = [30, 50, 60, 70, 80] as const
/** The percentages of nodes that fail in the experiments that measure how fast the broadcast tree heals. */
export const FAILED_HEALING = [30, 50, 70, 90] as const

interface ClaimExtras {
  readonly published?: number
  readonly unit?: string
  readonly informative?: string
}

function claim(
  provenance: Provenance,
  id: string,
  text: string,
  measure: string,
  band: Band,
  extra: ClaimExtras = {},
): Claim {
  return { id, text, measure, band, provenance, ...extra }
}

/** Explains why claims about a tree built by several senders are not graded. */
const OVERLAP_NOTE =
  'the paper does not say how messages from multiple senders overlap while building the tree; sent one at a time they produce a tree of about 16 hops (see the README)'
const STABLE_TREE_NOTE =
  'the paper’s tree is rebuilt for every sender; here it stabilizes because the messages do not overlap'

const MESSAGES: readonly Claim[] = [
  claim(
    'formula',
    'eager',
    'Flood: deviation of payload messages from n d - (n - 1), where d is the mean degree',
    'payloads off n d - (n - 1)',
    { min: -0.5, max: 0.5 },
    { unit: '%' },
  ),
  claim(
    'source',
    'eager-published',
    'Flood: payload messages per broadcast',
    'eager: payloads',
    { min: 39_784, max: 40_184 },
    {
      published: 39_984,
    },
  ),
  ...['s-s', 'm-s'].map((name) =>
    claim(
      'source',
      `payload-${name}`,
      `${name === 's-s' ? 'One sender' : 'Many senders'}: after 5 broadcasts, exactly one payload per other node (maximum excess)`,
      `${name}: payloads beyond n - 1`,
      { min: 0, max: 0 },
      { published: 0 },
    ),
  ),
  claim(
    'formula',
    'control',
    'One sender: deviation of control messages from n (d - 2) + 2',
    'control off n (d - 2) + 2',
    { min: -0.5, max: 0.5 },
    { unit: '%' },
  ),
  claim(
    'source',
    'control-published',
    'One sender: control messages',
    's-s: control',
    { min: 29_837, max: 30_137 },
    {
      published: 29_987,
    },
  ),
  claim(
    'source',
    'control-optimised',
    'Many senders: the optimization adds 25 to 40 % more control messages',
    'optimized m-s: more control than m-s',
    { min: 25, max: 40 },
    { published: 30, unit: '%', informative: STABLE_TREE_NOTE },
  ),
]

const HOPS: readonly Claim[] = [
  claim('source', 'hop-eager', 'Flood: last hop', 'eager: last hop', { min: 8, max: 9 }, { unit: 'hops' }),
  claim(
    'source',
    'hop-s-s',
    'One sender: last hop',
    's-s: last hop',
    { min: 8, max: 10.5 },
    { published: 9.25, unit: 'hops' },
  ),
  claim(
    'source',
    'hop-m-s',
    'Many senders: last hop',
    'm-s: last hop',
    { min: 40, max: 80 },
    {
      published: 60,
      unit: 'hops',
      informative: OVERLAP_NOTE,
    },
  ),
  claim(
    'source',
    'hop-m-s-overlapping',
    'Many senders: last hop when overlapping messages build the tree',
    'm-s, overlapping: last hop',
    { min: 40, max: 80 },
    { published: 60, unit: 'hops', informative: OVERLAP_NOTE },
  ),
  claim(
    'source',
    'hop-optimised',
    'Many senders, optimized: last hop',
    'optimized m-s: last hop',
    { min: 13, max: 21 },
    {
      published: 17,
      unit: 'hops',
    },
  ),
  claim(
    'pilot',
    'hop-ours',
    'Beyond the paper: many senders on the unchanged tree of the first have a last hop below 15',
    'm-s: last hop',
    { max: 15 },
    { unit: 'hops' },
  ),
  claim(
    'pilot',
    'control-ours',
    'Beyond the paper: many senders need less than 10 % more control messages than one',
    'm-s: more control than s-s',
    { max: 10 },
    { unit: '%' },
  ),
]

const FAILURES: readonly Claim[] = [
  claim(
    'source',
    'steady',
    'With 50 failures per cycle for 100 cycles, every message reaches every node (minimum share)',
    'minimum reliability, steady failures',
    { min: 99.99 },
    { published: 100, unit: '%' },
  ),
  claim(
    'source',
    'after-30',
    'Reliability right after 30 % of nodes fail',
    'right after 30 % fail',
    { min: 98 },
    { published: 100, unit: '%' },
  ),
  claim(
    'formula',
    'after-50',
    'Right after half of the nodes fail, a message that spreads reaches the giant component of a 5-regular tree, 95.25 %',
    'right after 50 % fail, where it spreads',
    { min: 90.25, max: 100 },
    { published: 95.25, unit: '%' },
  ),
  claim(
    'formula',
    'after-60',
    'Reliability right after 60 % fail: between S² = 70.9 % and S = 84.2 %, minus four standard errors of 30 messages',
    'right after 60 % fail',
    { min: 49, max: 85 },
    { unit: '%' },
  ),
  claim(
    'formula',
    'after-70',
    'Reliability right after 70 % fail: between S² = 22.5 % and S = 47.4 %, minus four standard errors of 30 messages',
    'right after 70 % fail',
    { min: 5, max: 50 },
    { unit: '%' },
  ),
  claim(
    'source',
    'after-80',
    'Right after 80 % fail, messages reach almost no nodes',
    'right after 80 % fail',
    { max: 2 },
    { unit: '%' },
  ),
  ...FAILED_HEALING.map((failed) =>
    claim(
      failed <= 70 ? 'source' : 'pilot', // the paper needs only 4 cycles at 90 %
      `healing-${failed}`,
      `${failed} % of nodes fail: the tree heals within ${failed <= 70 ? 2 : 5} cycles`,
      `cycles to heal, ${failed} % failed`,
      { min: 1, max: failed <= 70 ? 2 : 5 },
      { unit: 'cycles' },
    ),
  ),
]

/** Claims from section 4 of the paper: table 1 and figures 2 to 6. */
export const plumtreeClaims: readonly Claim[] = [...MESSAGES, ...HOPS, ...FAILURES]
