import { PLAIN_SWIM, type SwimOptions } from 'hearsay'
import { retransmitLimit, suspicionTimeoutMs } from 'hearsay/unstable'

/** Overrides of the `lan` profile, for the `swim` option of a node. */
export type Settings = Partial<SwimOptions>

/**
 * The research notes' YAML configuration, without its suspicion settings. Its compression threshold and 4,096-byte
 * message size are left out, because hearsay does not support them.
 */
const YAML = {
  probeIntervalMs: 500,
  probeTimeoutMs: 250,
  indirectChecks: 5,
  gossipToTheDeadMs: 30_000,
  adaptiveTimeouts: true,
} as const satisfies Settings

/**
 * Returns the research notes' settings for a cluster size. The notes' YAML gives two suspicion timeouts (3 periods and
 * 60 s), so each `yaml-` entry is one interpretation. `sketch` matches the notes' `ProductionSWIM` class, which has no
 * Lifeguard or push/pull.
 */
export function settingsOfTheNotes(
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
 * Returns settings that fix the suspicion timeout at `timeoutMs`. The timeout cannot go below hearsay's minimum of
 * log10(nodes) periods, which is 1.7 s at 2,500 nodes.
 */
function fixedSuspicion(timeoutMs: number, probeIntervalMs: number, nodes: number): Settings {
  const suspicionMult = Math.max(1, timeoutMs / suspicionTimeoutMs(1, nodes, probeIntervalMs))
  return { suspicionMult, dynamicSuspicion: false }
}
