import type { Plugin } from '../node/plugin.ts'

/** The manual quarantines and exemptions. `endsAt` is in milliseconds since the Unix epoch. */
export interface SavedQuarantines {
  readonly quarantined: readonly { readonly name: string; readonly reason: string; readonly endsAt: number }[]
  readonly exempt: readonly string[]
}

/** Keeps one value across restarts. */
interface SnapshotRecord<T> {
  /** The last value from the previous run. */
  restored?: T | undefined
  /** Undefined if the node has no snapshot. */
  save?: (value: T) => void
}

/** The values that other plugins keep in the snapshot. */
export interface SnapshotRecords {
  readonly quarantines: SnapshotRecord<SavedQuarantines>
}

/** An internal plugin through which the `snapshot` plugin stores the values of other plugins. */
export function snapshotRecords(): Plugin<SnapshotRecords> {
  return { name: 'snapshot-records', isInternal: true, setup: () => ({ quarantines: {} }) }
}
