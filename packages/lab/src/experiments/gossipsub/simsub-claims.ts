import type { Claim } from '../experiment.ts'

/** What vyzo published of one run. */
interface Published {
  readonly version: 'v1.0' | 'v1.1'
  readonly nodes: number
  readonly messages: number
  readonly announcements: number
  readonly requests: number
  readonly grafts?: number
  readonly within200?: number
}

const PUBLISHED: readonly Published[] = [
  {
    version: 'v1.0',
    nodes: 250,
    messages: 96_320,
    announcements: 93_108,
    requests: 416,
    grafts: 961,
    within200: 0.736,
  },
  {
    version: 'v1.0',
    nodes: 1000,
    messages: 377_370,
    announcements: 372_006,
    requests: 2143,
    grafts: 3695,
    within200: 0.37,
  },
  { version: 'v1.1', nodes: 250, messages: 100_112, announcements: 136_173, requests: 587 },
  { version: 'v1.1', nodes: 1000, messages: 381_920, announcements: 538_202, requests: 2645 },
]

/** Why what depends on the simulator's own speed decides nothing. */
const REAL_TIME =
  'simsub runs in real time, all nodes in one process: the processor adds to every delay, and what is late is asked for more often'
const DRAWN =
  'simsub draws each peer with a probability of .25 and takes six at least, 8.1 of 31 on average; the specification and go take a quarter rounded down, 7'

function claimsOf({ version, nodes, messages, announcements, requests, grafts, within200 }: Published): Claim[] {
  const of = `${version}, ${nodes}`
  const id = `${version.replace('.', '-')}-${nodes}`
  const isSmallFlood = version === 'v1.1' && nodes === 250
  const claims: Claim[] = [
    share(`${id}-delivered`, `${of} nodes: every message reaches every node`, `delivered, ${of}`),
    count(`${id}-messages`, `${of} nodes: copies of messages sent`, `messages, ${of}`, messages, 1.06),
    {
      ...count(`${id}-announcements`, `${of} nodes: announcements sent`, `announcements, ${of}`, announcements, 1.12),
      ...(isSmallFlood && { informative: DRAWN }),
    },
    {
      ...count(`${id}-requests`, `${of} nodes: requests sent`, `requests, ${of}`, requests, 2),
      ...(isSmallFlood && { informative: REAL_TIME }),
    },
    {
      id: `${id}-longest`,
      text: `${of} nodes: no delivery takes more than 500 ms`,
      measure: `longest, ${of}`,
      unit: 'ms',
      provenance: 'source',
      band: { most: 500 },
    },
  ]
  if (grafts !== undefined)
    claims.push(count(`${id}-grafts`, `${of} nodes: grafts sent`, `grafts, ${of}`, grafts, 1.12))
  if (within200 !== undefined) claims.push(delay(id, of, within200))
  return claims
}

function share(id: string, text: string, measure: string): Claim {
  return { id, text, measure, published: 1, provenance: 'source', band: { least: 1, most: 1 } }
}

/** A number that may be so many times more or less than published. */
function count(id: string, text: string, measure: string, published: number, times: number): Claim {
  return {
    id,
    text,
    measure,
    published,
    provenance: 'source',
    band: { least: published * (times >= 2 ? 1 / times : 2 - times), most: published * times },
  }
}

function delay(id: string, of: string, within200: number): Claim {
  return {
    id: `${id}-within-200`,
    text: `${of} nodes: the share of deliveries within 200 ms`,
    measure: `within 200 ms, ${of}`,
    published: within200,
    provenance: 'source',
    band: { least: within200 - 0.07, most: within200 + 0.07 },
    informative: REAL_TIME,
  }
}

function beats(nodes: number): Claim[] {
  return [
    {
      id: `flooding-${nodes}`,
      text: `v1.1, ${nodes} nodes: flood publishing about triples what arrives within 100 ms, or more`,
      measure: `within 100 ms by flooding, times, ${nodes}`,
      published: 3,
      provenance: 'source',
      band: { least: 2.5 },
    },
    share(
      `lazy-${nodes}-delivered`,
      `Lazy links, ${nodes} nodes: every message reaches every node`,
      `delivered, lazy, ${nodes}`,
    ),
    {
      id: `lazy-${nodes}-copies`,
      text: `Beyond the paper: with lazy links a delivery takes at most 3 copies, ${nodes} nodes (v1.0: 6.3)`,
      measure: `copies, lazy, ${nodes}`,
      provenance: 'pilot',
      band: { most: 3 },
    },
    {
      id: `lazy-${nodes}-p99`,
      text: `Beyond the paper: and 99 % arrive as early as with v1.0, ${nodes} nodes (times)`,
      measure: `p99 with lazy links, times, ${nodes}`,
      provenance: 'pilot',
      band: { most: 1.05 },
    },
  ]
}

/** What a run of simsub must give. */
export const simsubClaims: readonly Claim[] = [...PUBLISHED.flatMap(claimsOf), ...[250, 1000].flatMap(beats)]
