import { randomInt } from 'hearsay-common'
import { mailbox } from 'hearsay-extras'
import { cache, catalog, ring, shardedMap, singleton } from '../../../packages/hearsay/src/plugins.ts'
import type { VirtualNodeOptions } from '../../../packages/hearsay/src/testing/index.ts'
import { pick, type Plan, SECOND, uses } from './plan.ts'
import { nodeTunables } from './tunables.ts'

const KEY = new Uint8Array(16).fill(7)

/** Settings that members need not share, and that no documented limit depends on. */
const MIXED_SETTINGS: readonly VirtualNodeOptions[] = [
  {},
  { compress: false },
  { maxDatagramBytes: 900 },
  { accrual: {} },
  { admission: false },
  { swim: { adaptiveTimeouts: true } },
  { swim: { gossipIntervalMs: 100, gossipNodes: 2, pushPullIntervalMs: 10 * SECOND } },
  { swim: { suspicionMult: 6, indirectChecks: 5 } },
  { broadcasts: { retentionMs: 90 * SECOND } },
]

/** Returns the options that a plan gives one node. */
export function settingsOf(plan: Plan, random: () => number): VirtualNodeOptions {
  const { isEncrypted, regions, hasMixedSettings, tunables = {} } = plan
  const plugins = [
    ...(uses(plan, 'sharding') ? [ring(), singleton(), cache(), ...(plan.map ? [shardedMap()] : [])] : []),
    ...(uses(plan, 'catalog') ? [catalog()] : []),
    ...(uses(plan, 'mailbox') ? [mailbox()] : []),
  ]
  return {
    plugins: plugins as never,
    ...(isEncrypted && { key: KEY }),
    ...(regions > 1 && { region: `region-${randomInt(random, regions)}` }),
    ...nodeTunables(tunables),
    ...(hasMixedSettings === true && pick(MIXED_SETTINGS, random)),
  }
}
