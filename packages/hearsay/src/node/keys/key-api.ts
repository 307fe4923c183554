import type { KeyInput } from '../keyring.ts'

/** How to ask members about their keys. */
export interface KeyOptions {
  /** Stops asking; what members have done already stays done. */
  readonly signal?: AbortSignal
}

/** How to list keys. */
export interface ListKeysOptions extends KeyOptions {
  /** Whether keys are named by themselves, base64, and not by their fingerprints. Default false. */
  readonly reveal?: boolean
}

/** What the live members have answered to a question about keys. */
export interface KeyReport {
  /** How many have answered, with success or not. */
  readonly answered: number
  readonly expected: number
  /** What went wrong, by member; of those who have not answered too. None: all have done it. */
  readonly errors: Readonly<Record<string, string>>
  /** How many members have each key, by its fingerprint: only of `list`. */
  readonly keys: Readonly<Record<string, number>>
  /** How many members encrypt with each, by its fingerprint: only of `list`, and not told by Serf up to 0.9.2. */
  readonly primaryKeys: Readonly<Record<string, number>>
}

/** How to change the cluster's key. */
export interface RotateOptions extends KeyOptions {
  /** The new key. Default: 32 random bytes. */
  readonly key?: KeyInput
  /** For how long the old key is kept for a member that is away, ms. Default 72 h: our choice, a long weekend. */
  readonly keepMs?: number
}

/** How far a change of the cluster's key is. */
export interface RotationStep {
  /**
   * `installed`: all live members can read the new key. `used`: they encrypt with it. Then `removed`: the old key is gone; or
   * `kept`: it will be removed later, by this node, once who is `awaited` has the new one.
   */
  readonly phase: 'installed' | 'used' | 'kept' | 'removed'
  /** Fingerprint of the key that the phase is about. */
  readonly key: string
  /** Live members that have taken part. */
  readonly members: number
  /** Members that are to get the new key, by name. */
  readonly awaited: readonly string[]
}

/** Old keys that this node is going to remove. */
export interface RetiringKeys {
  /** Fingerprints. */
  readonly keys: readonly string[]
  /** Who has not got the new key yet, by name, and until when it is waited for, ms since 1970. */
  readonly awaited: Readonly<Record<string, number>>
}
