import { randomInt } from 'hearsay-common'
import type { MapSetup } from '../../features/sharded-map/history.ts'
import { pick, randomStream, SECOND } from '../whole-node/plan.ts'

/** The platforms of the guides, each with the kinds of seeds that it can have. See README.md. */
export const SEEDS = {
  hosts: ['none on the first', 'one fixed', 'two fixed', 'three fixed', 'name of all'],
  'stateful set': ['name of the first', 'name of all'],
  deployment: ['name of all', 'name of the ready'],
  workers: ['first port', 'name of all'],
} as const

/** What an operator does on purpose. */
export const OPERATIONS = ['deploy', 'scale up', 'scale down', 'maintenance', 'stop and start'] as const
/** What goes wrong. */
export const FAULTS = ['crash', 'crash loop', 'hung shutdown', 'reboot', 'lost machine', 'power cut', 'pause'] as const

export type Platform = keyof typeof SEEDS
export type Step = (typeof OPERATIONS)[number] | (typeof FAULTS)[number]

/** A cluster, and what happens to it. */
export interface Layout {
  readonly seed: number
  readonly platform: Platform
  readonly seeds: (typeof SEEDS)[Platform][number]
  /** The first number of replicas. It is also the option `expected`, which is never updated. */
  readonly size: number
  readonly hasSnapshot: boolean
  readonly isDurable: boolean
  /** How far DNS can be behind. */
  readonly dnsLagMs: number
  /** Whether the address of a deleted pod, or of a host that is no longer used, refuses connections or is silent. */
  readonly doesUnusedRefuse: boolean
  readonly probeIntervalMs: number
  /** Whether a node of another cluster takes the address of each process that has stopped, for a while. */
  readonly hasStrangers: boolean
  /** Whether the steps are all {@link OPERATIONS}. */
  readonly isGraceful: boolean
  readonly steps: readonly Step[]
  /** If set, each process has a sharded map too. */
  readonly map?: MapSetup
}

const KINDS = (Object.keys(SEEDS) as Platform[]).flatMap((platform) =>
  SEEDS[platform].map((seeds) => ({ platform, seeds })),
)

/** Returns the layout of a seed. Consecutive seeds cycle through the platforms and their kinds of seeds. */
export function layoutOf(seed: number): Layout {
  const random = randomStream(seed, 'layout')
  const { platform, seeds } = KINDS[seed % KINDS.length] as (typeof KINDS)[number]
  const minSize = seeds === 'three fixed' ? 3 : seeds === 'two fixed' ? 2 : 1
  const size = Math.max(minSize, pick([1, 2, 3, 3, 3, 4, 5], random))
  const hasDisk = platform !== 'deployment'
  const isGraceful = randomInt(random, 2) === 0
  const steps = Array.from({ length: 4 }, () =>
    pick(isGraceful || randomInt(random, 3) === 0 ? OPERATIONS : FAULTS, random),
  )
  steps.splice(randomInt(random, steps.length), 0, 'deploy')
  return {
    seed,
    platform,
    seeds,
    size,
    hasSnapshot: hasDisk && randomInt(random, 2) === 0,
    isDurable: hasDisk && randomInt(random, 3) === 0,
    dnsLagMs: platform === 'hosts' || platform === 'workers' ? 0 : pick([0, 5 * SECOND, 30 * SECOND], random),
    doesUnusedRefuse: randomInt(random, 2) === 0,
    probeIntervalMs: pick([100, SECOND, 5 * SECOND], random),
    hasStrangers: randomInt(random, 3) === 0,
    isGraceful,
    steps: size === 1 ? ['scale up', ...steps] : steps,
  }
}
