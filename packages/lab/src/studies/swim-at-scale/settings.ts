import type { SwimOptions } from 'hearsay'
import { PLAIN_SWIM, retransmitLimit, suspicionTimeoutMs } from 'hearsay/unstable'

/** A value for a node's `swim` option. It overrides settings of the `lan` profile. */
export type Settings = Partial<SwimOptions>

/** Turns the pause tolerance off, so that the suspicion timeouts decide, as in memberlist. */
export const MEMBERLIST: Settings = { pauseToleranceMs: 0 }

/**
 * A YAML configuration proposed for 2,500 nodes, without the suspicion settings. It also omits two settings that
 * hearsay does not support: the compression threshold and the 4,096-byte message size.
 */
const YAML = {
  ...MEMBERLIST,
  probeIntervalMs: 500,
  probeTimeoutMs: 250,
  indirectChecks: 5,
  gossipToTheDeadMs: 30_000,
  adaptiveTimeouts: true,
} as const satisfies Settings

/**
 * Returns the SWIM settings of the baselines, adapted to the cluster size. The YAML configuration
 * is ambiguous: it gives two suspicion timeouts (3 periods and 60 s). Each `yaml-` entry is one interpretation.
 * The `sketch` entry is plain SWIM, which has no Lifeguard or push/pull.
 */
export function baselineSettings(
  nodes: number,
): Record<'sketch' | 'yaml-3-periods' | 'yaml-60-s' | 'yaml-scaled', Settings> {
  const { probeIntervalMs } = YAML
  return {
    sketch: {
      ...PLAIN_SWIM,
      ...fixedSuspicion(5000, 1000, nodes),
      gossipIntervalMs: 1000,
      retransmitMult: Math.round(15 / retransmitLimit(1, nodes)),
      pushPullIntervalMs: 0,
    },
    'yaml-3-periods': { ...YAML, ...fixedSuspicion(3 * probeIntervalMs, probeIntervalMs, nodes) },
    'yaml-60-s': { ...YAML, ...fixedSuspicion(60_000, probeIntervalMs, nodes) },
    // As in memberlist: 3 × log10(nodes) periods if other members confirm the suspicion, and 60 s if none does.
    'yaml-scaled': {
      ...YAML,
      suspicionMult: 3,
      suspicionMaxTimeoutMult: 60_000 / suspicionTimeoutMs(3, nodes, probeIntervalMs),
    },
  }
}

/**
 * Returns settings that fix the suspicion timeout at `timeoutMs`. If `timeoutMs` is below hearsay's minimum, the
 * minimum is used instead. The minimum is log10(`nodes`) × `probeIntervalMs`, such as 1.7 s for 2,500 nodes and a 500
 * ms probe interval.
 */
function fixedSuspicion(timeoutMs: number, probeIntervalMs: number, nodes: number): Settings {
  const suspicionMult = Math.max(1, timeoutMs / suspicionTimeoutMs(1, nodes, probeIntervalMs))
  return { suspicionMult, dynamicSuspicion: false }
}
