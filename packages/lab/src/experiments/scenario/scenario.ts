import type { AccrualOptions, SwimOptions } from 'hearsay'
import type { FaultSchedule, NetworkOptions } from 'hearsay/sim'
import type { ScenarioProperty } from './property.ts'

/** A simulated cluster, its network, its faults and the properties to check. */
export interface Scenario {
  readonly seed: number
  /**
   * The protocol stack. `serf`: SWIM and Serf, as in a real node; nodes start alone and join. `swim`: SWIM only; nodes
   * know each other from the start and share their member tables' common data, which allows 10^5 nodes.
   */
  readonly stack: 'serf' | 'swim'
  /** The number of nodes. All start at once. */
  readonly nodes: number
  /** The length of the run in virtual milliseconds. */
  readonly durationMs: number
  /** Overrides of memberlist's LAN profile. */
  readonly swim: Partial<SwimOptions>
  /** Enables heartbeats in addition to probes, with these overrides. Disabled if absent. */
  readonly accrual?: Partial<AccrualOptions>
  readonly network: NetworkOptions
  /** Times are relative to the start of the run. */
  readonly faults: FaultSchedule
  /** The user events to send. */
  readonly events: readonly ScenarioEvent[]
  /** The properties to check. */
  readonly properties: readonly ScenarioProperty[]
}

/** A user event that `node` sends at the virtual time `at`, in milliseconds. */
export interface ScenarioEvent {
  readonly at: number
  readonly node: number
}
