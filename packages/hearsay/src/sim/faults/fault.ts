/** Repeats a fault every `periodMs` after its first start. Occurrences that last longer than the period overlap. */
export interface Repetition {
  readonly periodMs: number
  /** The maximum uniform random delay of each occurrence after the first. At most `periodMs`. Default: 0. */
  readonly jitterMs?: number
  /** The total number of occurrences. Default: unlimited. */
  readonly times?: number
  /** The virtual time after which no occurrence starts. */
  readonly untilMs?: number
}

/**
 * The numbers of events that must be emitted after the fault's `at` before it starts. Events are summed over all nodes,
 * so a failure that ten nodes report counts ten times.
 */
export interface Trigger {
  readonly joins?: number
  readonly suspicions?: number
  readonly refutations?: number
  /** Members declared failed. Graceful leaves do not count. */
  readonly deaths?: number
  readonly leaves?: number
  /** Counts of arbitrary layer events, by event type. */
  readonly events?: Readonly<Record<string, number>>
  /** The virtual time after which the trigger expires and the fault never starts. */
  readonly untilMs?: number
}

/** The fields that define when a fault starts. Times are in virtual milliseconds. */
interface FaultStart {
  readonly at: number
  /** Delays the start until this trigger fires. */
  readonly when?: Trigger
  readonly every?: Repetition
}

/** The fields of a fault that has a duration. */
interface TimedFault extends FaultStart {
  /** How long the fault lasts. If omitted, it lasts until another fault, such as `heal` or `restart`, ends it. */
  readonly durationMs?: number
}

/** Crashes nodes. After `durationMs` they restart at the same addresses with empty state. */
export interface CrashFault extends TimedFault {
  readonly kind: 'crash'
  readonly nodes: readonly number[]
}

/** Pauses nodes for `durationMs`, like SIGSTOP or a long garbage collection. */
export interface PauseFault extends TimedFault {
  readonly kind: 'pause'
  readonly nodes: readonly number[]
}

/** Blocks all traffic between two groups, in both directions. */
export interface PartitionFault extends TimedFault {
  readonly kind: 'partition'
  readonly groups: readonly [readonly number[], readonly number[]]
}

/** A one-way partition: blocks traffic from `from` to `to`. */
export interface OneWayPartitionFault extends TimedFault {
  readonly kind: 'cut'
  readonly from: readonly number[]
  readonly to: readonly number[]
}

/** Adds packet loss on the links from `from` to `to`. An omitted list means all nodes. */
export interface LossFault extends TimedFault {
  readonly kind: 'loss'
  readonly probability: number
  readonly from?: readonly number[]
  readonly to?: readonly number[]
}

/** Adds latency on the links from `from` to `to`. An omitted list means all nodes. */
export interface LatencyFault extends TimedFault {
  readonly kind: 'latency'
  readonly latencyMs: number
  readonly from?: readonly number[]
  readonly to?: readonly number[]
}

/**
 * Flips bits in datagrams on the links from `from` to `to`. An omitted list means all nodes. Nodes accept corruption
 * that no checksum detects, so use this to test that they survive, not that they converge.
 */
export interface CorruptionFault extends TimedFault {
  readonly kind: 'corruption'
  readonly probability: number
  readonly from?: readonly number[]
  readonly to?: readonly number[]
}

/** Repeatedly partitions and reconnects two groups. */
export interface FlappingFault extends TimedFault {
  readonly kind: 'flapping'
  readonly groups: readonly [readonly number[], readonly number[]]
  /**
   * How long each partition lasts; `connectedMs` is the time between partitions. `checkSchedule()` requires at least 1 ms
   * for both.
   */
  readonly partitionMs: number
  readonly connectedMs: number
}

/** A non-transitive partition: `nodes` form a ring, and each reaches only the nearest `reach` nodes on either side. */
export interface RingFault extends TimedFault {
  readonly kind: 'ring'
  readonly nodes: readonly number[]
  readonly reach: number
}

/** Holds the incoming and outgoing messages of nodes and releases them at the end (Lifeguard's anomaly). */
export interface HoldFault extends TimedFault {
  readonly kind: 'hold'
  readonly nodes: readonly number[]
}

/**
 * FoundationDB's swizzled clogging. Each node's messages are held from a random time in the first half of the duration
 * until a random time in the second half, so nodes are released in a different order.
 */
export interface SwizzleFault extends TimedFault {
  readonly kind: 'swizzle'
  readonly durationMs: number
  /** Default: a random half of all nodes, sampled when the fault starts. */
  readonly nodes?: readonly number[]
}

/** Limits nodes to a share of their CPU, so that incoming messages queue up. */
export interface CpuFault extends TimedFault {
  readonly kind: 'cpu'
  readonly nodes: readonly number[]
  readonly share: number
}

/** Makes clocks jump, drift, or both. The end of the fault removes the drift but does not revert the jump. */
export interface ClockFault extends TimedFault {
  readonly kind: 'clock'
  readonly nodes: readonly number[]
  /** The drift in parts per million. Negative values slow the clock down. */
  readonly driftPpm?: number
  readonly jumpMs?: number
}

/** Restarts crashed nodes or resumes paused nodes. */
export interface RecoveryFault extends FaultStart {
  readonly kind: 'restart' | 'resume'
  readonly nodes: readonly number[]
}

/** Ends all network faults. */
export interface HealFault extends FaultStart {
  readonly kind: 'heal'
}

/** A fault, as JSON-serializable data. */
export type Fault =
  | CrashFault
  | PauseFault
  | PartitionFault
  | OneWayPartitionFault
  | LossFault
  | LatencyFault
  | CorruptionFault
  | FlappingFault
  | RingFault
  | HoldFault
  | SwizzleFault
  | CpuFault
  | ClockFault
  | RecoveryFault
  | HealFault

/** A list of faults in any order. Removing one does not change the others. */
export type FaultSchedule = readonly Fault[]
