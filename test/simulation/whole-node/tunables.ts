import { namedSeed, randomFloat, Rng } from 'hearsay-common'
import type {
  VirtualNetwork,
  VirtualNetworkOptions,
  VirtualNodeOptions,
} from '../../../packages/hearsay/src/testing/index.ts'
import type { Tunables } from '../../../packages/lab/src/sim/shrink.ts'
import type { TunableChoices } from './sample-tunables.ts'

/** The extreme values that a run may use for each setting. README.md explains which settings are excluded. */
export const TUNABLES: TunableChoices = {
  'node.key': ['AAECAwQFBgcICQoLDA0ODw=='],
  'node.label': ['l'.repeat(255)],
  'node.compress': [false],
  'node.accrual': [{}],
  'network.loss': [0.01, 0.03],
  'network.serviceMs': [1, 2],
  'network.driftPpm': [1000, 50_000],
  'process.stallMs': [20, 200],
  'network.receiveBuffer': [1, 8],
  'network.duplication': [0.3, 1],
  'network.reordering': [{ probability: 0.3, maxMs: 100 }],
  'network.jitterMs': [20, 50],
  'network.bandwidth': [{ bytesPerSecond: 30_000, queueBytes: 4000 }],
  'swim.streamTimeoutMs': [1000],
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

/** Returns the overridden options of the nodes. */
export function nodeTunables(tunables: Tunables): VirtualNodeOptions {
  return { ...withPrefix<VirtualNodeOptions>(tunables, 'node.'), swim: withPrefix(tunables, 'swim.') }
}

/** Returns the overridden options of the virtual network. */
export function networkTunables(tunables: Tunables): VirtualNetworkOptions {
  return withPrefix(tunables, 'network.')
}

/** Applies `process.stallMs`: blocks each node's event loop for up to that long, once a second. */
export function stallProcesses(net: VirtualNetwork, tunables: Tunables, seed: number): void {
  const maxMs = tunables['process.stallMs']
  if (typeof maxMs !== 'number') return
  const rng = new Rng(namedSeed(seed, 'process.stallMs'))
  net.setInterval(() => {
    for (const node of net.nodes) net.block(node, maxMs * randomFloat(() => rng.next()))
  }, 1000)
}

/** Returns the settings with a prefix, with the prefix removed. */
function withPrefix<T extends object>(tunables: Tunables, prefix: string): T {
  const own = Object.entries(tunables).filter(([name]) => name.startsWith(prefix))
  return Object.fromEntries(own.map(([name, value]) => [name.slice(prefix.length), value])) as T
}
