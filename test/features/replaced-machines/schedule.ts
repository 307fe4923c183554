import { randomInt } from 'hearsay-common'
import type { PlatformName, Setup } from '../../simulation/platforms/index.ts'
import type { Storage } from '../../simulation/platforms/platform.ts'
import { pick, randomStream, SECOND } from '../../simulation/whole-node/plan.ts'
import type { Fault, FaultKind } from './faults.ts'

/** A platform, and what happens to it. */
export interface Schedule {
  readonly setup: Setup
  readonly faults: readonly Fault[]
}

/** The kinds of storage that each platform offers. Consecutive seeds take turns at them. */
export const VARIANTS: readonly (readonly [PlatformName, Storage])[] = [
  ['Deployment', 'none'],
  ['StatefulSet', 'disk'],
  ['Swarm', 'container'],
  ['Compose', 'container'],
  ['autoscaling group', 'disk'],
  ['Deployment', 'container'],
  ['StatefulSet', 'none'],
  ['Swarm', 'none'],
  ['Compose', 'none'],
  ['autoscaling group', 'none'],
  ['Deployment', 'emptyDir'],
  ['Compose', 'disk'],
]

/** Compose has only one host, and nothing that replaces it. */
const ON_ONE_HOST: readonly FaultKind[] = [
  'hang',
  'hang and kill',
  'kill',
  'reboot',
  'DNS outage',
  'rollout',
  'scaling',
]
const ON_MANY_HOSTS: readonly FaultKind[] = [
  ...ON_ONE_HOST,
  'host loss',
  'zone outage',
  'zone loss',
  'partition',
  'broken link',
]
const OF_THE_RECORD: readonly FaultKind[] = [
  'record outage',
  'record slow',
  'record unreachable from one side',
  'record loses replies',
  'record rolled back',
]
/** The durations surround the limits of hearsay and of the platforms. The long ones are rare, because they cost CPU time. */
const DURATIONS_S = [2, 4, 6, 8, 12, 20, 30, 45, 58, 65, 90, 120]
const LONG_DURATION = { seconds: 400, oneIn: 16 } as const
/** The times between the beginnings of two faults. Most faults overlap. */
const GAPS_S = [0, 0.3, 1, 3, 6, 10, 20, 40, 70]
const MAX_FAULTS = 4

/** Returns the kinds of fault that a platform can recover from. */
export function faultKindsOn({ platform, storage }: Pick<Setup, 'platform' | 'storage'>): readonly FaultKind[] {
  if (platform === 'Compose') return ON_ONE_HOST
  const hasZonalVolumes = platform === 'StatefulSet' && storage === 'disk'
  return ON_MANY_HOSTS.filter((kind) => !(hasZonalVolumes && kind === 'zone loss'))
}

/** Returns the schedule of a seed. It depends on nothing else. */
export function scheduleOf(seed: number, hasRecord = false): Schedule {
  const { setup, faults } = siteScheduleOf(seed)
  if (!hasRecord) return { setup, faults }
  const all = [...faults, ...recordFaultsOf(seed, faults)].sort((a, b) => a.atMs - b.atMs)
  return { setup: { ...setup, hasRecord }, faults: all }
}

/** Returns up to two faults of the record. Each begins shortly before or after one of the site. */
function recordFaultsOf(seed: number, others: readonly Fault[]): Fault[] {
  const random = randomStream(seed, 'record schedule')
  return Array.from({ length: randomInt(random, 3) }, () => ({
    kind: pick(OF_THE_RECORD, random),
    atMs: pick(others, random).atMs + pick([-1, 1], random) * varied(pick(GAPS_S, random), random),
    durationMs: varied(pick(DURATIONS_S, random), random),
    ranks: [randomInt(random, 60)],
    replicas: 1 + randomInt(random, 6),
  }))
}

function varied(seconds: number, random: () => number): number {
  return Math.round(seconds * SECOND * (0.85 + randomInt(random, 300) / 1000))
}

function siteScheduleOf(seed: number): Schedule {
  const random = randomStream(seed, 'schedule')
  const isHeads = (): boolean => randomInt(random, 2) === 0
  const vary = (seconds: number): number => varied(seconds, random)
  const [platform, storage] = VARIANTS[(seed + VARIANTS.length - 1) % VARIANTS.length] as (typeof VARIANTS)[number]
  const setup: Setup = {
    platform,
    storage,
    replicas: pick([2, 2, 3, 3, 3, 4, 5], random),
    hosts: pick([2, 3, 3, 4, 6], random),
    deletesLostNodes: isHeads() || platform === 'StatefulSet', // which otherwise never replaces a lost node's pod
    replacesUnready: isHeads(),
  }
  let atMs = 0
  const faults = Array.from({ length: 1 + randomInt(random, MAX_FAULTS) }, (_, i): Fault => {
    if (i > 0) atMs += vary(pick(GAPS_S, random))
    const isLong = randomInt(random, LONG_DURATION.oneIn) === 0
    return {
      kind: pick(faultKindsOn(setup), random),
      atMs,
      durationMs: vary(isLong ? LONG_DURATION.seconds : pick(DURATIONS_S, random)),
      ranks: Array.from({ length: pick([1, 1, 1, 2, 2, 3], random) }, () => randomInt(random, 60)),
      replicas: 1 + randomInt(random, 6),
    }
  })
  return { setup, faults }
}
