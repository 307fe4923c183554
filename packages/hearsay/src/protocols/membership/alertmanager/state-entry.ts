/** A moment as protobuf has it: two of the same millisecond have an order too. */
export interface Timestamp {
  /** Since 1970. */
  readonly seconds: number
  readonly nanos: number
}

/** One thing that Alertmanagers have in common: a silence, or what they have notified. */
export interface StateEntry {
  /** Of all entries of one id and key the latest counts. */
  readonly id: string
  readonly updatedAt: Timestamp
  /** From when on it is of no interest to anybody. */
  readonly expiresAt: Timestamp
  /** As it came, so that fields which nobody here knows survive. */
  readonly wire: Uint8Array
}

/** What members have in common under one key: entries, or bytes where nobody here knows how to read them. */
export type StatePart =
  | { readonly key: string; readonly entries: readonly StateEntry[] }
  | { readonly key: string; readonly data: Uint8Array }

/** Reads and writes parts. What cannot be read does not spoil the rest: it is left out, and `onUnreadable` is told why. */
export interface PartFormat {
  /** What one message of gossip has: a part, or nothing. */
  readonly readPart: PartReader
  readonly writePart: (part: StatePart) => Uint8Array
  /** What an exchange of states has: all parts. */
  readonly readState: PartReader
  readonly writeState: (parts: readonly StatePart[]) => Uint8Array
}

type PartReader = (bytes: Uint8Array, onUnreadable: (reason: string) => void) => readonly StatePart[]

/** Whether a moment is later than another. */
export function isAfter(a: Timestamp, b: Timestamp): boolean {
  return a.seconds > b.seconds || (a.seconds === b.seconds && a.nanos > b.nanos)
}

/** Milliseconds since 1970. */
export function toMs({ seconds, nanos }: Timestamp): number {
  return seconds * 1000 + nanos / 1e6
}
