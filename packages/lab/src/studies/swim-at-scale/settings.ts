import { PLAIN_SWIM, type SwimOptions } from 'hearsay'
import { retransmitLimit, suspicionTimeoutMs } from 'hearsay/unstable'

/** Overrides of the `lan` profile, for the `swim` option of a node. */
export type Settings = Partial<SwimOptions>

/**
 * The notes' YAML, without its suspicion settings. Its 4,096-byte messages have no equivalent, because hearsay limits a
 * datagram to 1,400 bytes, and neither has its compression threshold.
 */
const YAML = {
  probeIntervalMs: 500,
  probeTimeoutMs: 250,
  indirectChecks: 5,
  gossipToTheDeadMs: 30_000,
  adaptiveTimeouts: true,
} as const satisfies Settings

/**
 * Returns the notes' settings for a cluster size. The YAML gives both a multiplier of 3 and a timeout of 60 s, so it has
 * three readings. The sketch is the configuration of the notes' `ProductionSWIM` class, without Lifeguard or push/pull.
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

/** Cancels the scaling of the timeout. hearsay allows no less than log10(nodes) periods: 1.7 s at 2,500 nodes. */
function fixedSuspicion(timeoutMs: number, probeIntervalMs: number, nodes: number): Settings {
  const suspicionMult = Math.max(1, timeoutMs / suspicionTimeoutMs(1, nodes, probeIntervalMs))
  return { suspicionMult, dynamicSuspicion: false }
}
