import { namedSeed } from '../../packages/hearsay/src/base/rng.ts'
import type { Env } from '../../packages/hearsay/src/core/env.ts'
import type { SwimOptions } from '../../packages/hearsay/src/protocols/membership/swim/options.ts'
import type {
  TunableChoices,
  Tunables,
  LayerFactory,
  NetworkOptions,
  SimOptions,
} from '../../packages/hearsay/src/sim/index.ts'
import { LateTimers } from './late-timers.ts'

/** The extreme values that a run may use for each setting. README.md explains which settings are excluded. */
export const TUNABLES: TunableChoices = {
  'sim.packetBudget': [200, 400],
  'sim.serviceMs': [1, 2],
  'sim.driftPpm': [1000, 50_000],
  'timers.lateMs': [20, 200],
  'network.receiveBuffer': [1, 8],
  'network.duplication': [0.3, 1],
  'network.reordering': [{ probability: 0.3, maxMs: 100 }],
  'network.jitterMs': [20, 50],
  'network.bandwidth': [{ bytesPerSecond: 30_000, queueBytes: 4000 }],
  'network.streamTimeoutMs': [1000],
  'swim.probeIntervalMs': [500, 3000],
  'swim.probeTimeoutMs': [100],
  'swim.indirectChecks': [0, 10],
  'swim.retransmitMult': [1, 16],
  'swim.suspicionMult': [1, 16],
  'swim.suspicionMaxTimeoutMult': [1, 30],
  'swim.pushPullIntervalMs': [2000],
  'swim.gossipIntervalMs': [20, 1000],
  'swim.gossipNodes': [1, 10],
  'swim.gossipToTheDeadMs': [0, 300_000],
  'swim.awarenessMaxMultiplier': [1, 64],
  'swim.localHealth': [false],
  'swim.dynamicSuspicion': [false],
  'swim.buddySystem': [false],
  'swim.nacks': [false],
  'swim.streamPing': [false],
  'swim.eagerGossip': [false],
  'swim.probeSuspectsFirst': [false],
  'swim.refusalEvidence': [false],
  'swim.earlyIndirectProbes': [false],
  'swim.notifySuspects': [false],
}

/** Formats overridden settings as text. Empty if there are none. */
export function formatTunables(tunables: Tunables): string {
  return Object.entries(tunables)
    .map(([name, value]) => `${name}=${JSON.stringify(value)}`)
    .join(' ')
}

/** Returns the overridden SWIM options. */
export function swimTunables(tunables: Tunables): Partial<SwimOptions> {
  return withPrefix(tunables, 'swim.')
}

/** Returns the overridden network options. */
export function networkTunables(tunables: Tunables): NetworkOptions {
  return withPrefix(tunables, 'network.')
}

/** Returns the overridden simulation options. */
export function simTunables(tunables: Tunables): Pick<SimOptions, 'packetBudget' | 'serviceMs' | 'driftPpm'> {
  return withPrefix(tunables, 'sim.')
}

/** Wraps a layer factory to apply the `timers.lateMs` setting. */
export function withTunables(createLayer: LayerFactory, tunables: Tunables, seed: number): LayerFactory {
  const lateMs = tunables['timers.lateMs']
  if (typeof lateMs !== 'number') return createLayer
  return (env: Env) => createLayer(new LateTimers(env, lateMs, namedSeed(seed, 'timers.lateMs')))
}

/** Returns the settings with a prefix, with the prefix removed. */
function withPrefix<T extends object>(tunables: Tunables, prefix: string): T {
  const own = Object.entries(tunables).filter(([name]) => name.startsWith(prefix))
  return Object.fromEntries(own.map(([name, value]) => [name.slice(prefix.length), value])) as T
}
