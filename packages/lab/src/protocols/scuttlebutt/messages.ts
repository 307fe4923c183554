import type { Message, PeerId } from 'hearsay/core'

/** The tags of the Scuttlebutt messages. */
export const SCUTTLEBUTT_TAGS = {
  digest: 0,
  digestReply: 1,
  deltas: 2,
} as const

/** One key-value pair of a participant. The version is the participant's own update counter, starting at 1. */
export interface Update {
  readonly key: string
  readonly value: Uint8Array
  readonly version: number
}

/** One digest entry: the sender has all updates up to `version` from one instance of a participant. */
export interface DigestEntry {
  readonly peer: PeerId
  /** The participant's instance id. A later instance has a larger id. */
  readonly instance: number
  /** The highest version held, or 0. */
  readonly version: number
  /**
   * A 32-bit checksum of the stored updates. It reveals when two replicas have the same version but different contents.
   */
  readonly checksum: number
}

/** Consecutive updates of one participant, in version order. The first update directly follows the version `base`. */
export interface DeltaGroup {
  readonly peer: PeerId
  readonly instance: number
  /** The version on which the updates build. The receiver must already have this version. */
  readonly base: number
  readonly updates: readonly Update[]
}

/** A participant's allowed rate and its demand, in updates per second. */
export interface Rates {
  readonly rate: number
  readonly desiredRate: number
}

/** Starts an exchange with the sender's digest. */
export interface ScuttlebuttDigest extends Message {
  readonly tag: typeof SCUTTLEBUTT_TAGS.digest
  readonly lines: readonly DigestEntry[]
  readonly rates: Rates
}

/** The responder's digest. */
export interface ScuttlebuttDigestReply extends Message {
  readonly tag: typeof SCUTTLEBUTT_TAGS.digestReply
  readonly lines: readonly DigestEntry[]
  readonly rates: Rates
}

/** The updates that the receiver lacks. */
export interface ScuttlebuttDeltas extends Message {
  readonly tag: typeof SCUTTLEBUTT_TAGS.deltas
  readonly groups: readonly DeltaGroup[]
  /**
   * A rate adjustment, in updates per second. The receiver adds it to its rate, and the sender subtracts it from its
   * own. It can be negative.
   */
  readonly gain: number
}

/** Any Scuttlebutt message. */
export type ScuttlebuttMessage = ScuttlebuttDigest | ScuttlebuttDigestReply | ScuttlebuttDeltas
