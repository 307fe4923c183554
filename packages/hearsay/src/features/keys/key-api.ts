import type { KeyInput } from '../../transport/keyring.ts'

/** Options for cluster-wide key operations. */
export interface KeyOptions {
  /** Aborts the operation. Changes that members have already applied are not rolled back. */
  readonly signal?: AbortSignal | undefined
  /**
   * How long each step of the operation waits for a member to respond, in milliseconds. The time includes retries. If a
   * member does not respond in time, it counts as having refused the step. Default: three times the query timeout.
   */
  readonly timeoutMs?: number | undefined
}

/** Options for changing the keys. Strict mode requires `operatorKey` or `authorization`; other modes reject both. */
export interface KeyChangeOptions extends KeyOptions {
  /** An operator's private key. This node uses it to sign the change. The key is neither sent nor stored. */
  readonly operatorKey?: string | undefined
  /**
   * The result of `authorizeKeyChange()` for this change. Use this option instead of `operatorKey` if the operator's
   * key should stay on another machine.
   */
  readonly authorization?: string | undefined
}

/** A change of the cluster's keys, for `authorizeKeyChange()`. */
export interface KeyChange {
  readonly operation: 'install' | 'use' | 'remove' | 'rotate'
  /** The key. For the `use` and `remove` operations, you can pass the key's fingerprint instead. */
  readonly key: KeyInput
  /**
   * The fingerprints of the cluster's current keys, from `node.keys.ring`. A member installs or uses `key` only if the
   * member's primary key is in this list.
   */
  readonly ring: readonly string[]
  /** The operator's private key. */
  readonly operatorKey: string
  /**
   * How long an offline member has to come back and receive the new key, in milliseconds. Used only if the operation is
   * `rotate`. Default: 72 hours.
   */
  readonly keepMs?: number | undefined
}

/** Options for {@link NodeKeys.list}. */
export interface ListKeysOptions extends KeyOptions {
  /** Whether to list the actual keys, in base64, instead of their fingerprints. Default: `false`. */
  readonly reveal?: boolean
}

/** The result of a key operation across the live members. */
export interface KeyReport {
  /** The number of members that responded, successfully or not. */
  readonly answered: number
  /** The number of members that were expected to respond. */
  readonly expected: number
  /**
   * The error message for each member that failed or did not respond, by member name. Empty if every member succeeded.
   */
  readonly errors: Readonly<Record<string, string>>
  /** Maps each key's fingerprint to the number of members that have the key. Only set by `list()`. */
  readonly keys: Readonly<Record<string, number>>
  /**
   * Maps each key's fingerprint to the number of members that use it as their primary key. Only `list()` sets this
   * field. Serf 0.9.2 and earlier do not report their primary key.
   */
  readonly primaryKeys: Readonly<Record<string, number>>
  /**
   * The fingerprints of the old keys that a rotation keeps, and the status of each member that it keeps them for. The
   * status is `unknown` if this node does not list the member. Only `list()` sets this field, while a rotation waits.
   */
  readonly kept?: { readonly keys: readonly string[]; readonly members: Readonly<Record<string, string>> }
}

/** Options for {@link NodeKeys.rotate}. */
export interface RotateOptions extends KeyChangeOptions {
  /** The new key. Default: 32 random bytes. */
  readonly key?: KeyInput
  /**
   * How long the old key is kept for members that are offline, in milliseconds. Default: 72 hours, which covers a long
   * weekend. With 0, offline members are locked out, and the rotation needs no majority.
   */
  readonly keepMs?: number
}

/** A progress report from a key rotation. */
export interface RotationStep {
  /**
   * The phase that has just completed:
   *
   * - `installed`: every live member can decrypt with the new key.
   * - `used`: the live members encrypt with the new key.
   * - `removed`: the old key has been removed.
   * - `kept` (instead of `removed`): this node will remove the old key once the `awaited` members have the new one.
   */
  readonly phase: 'installed' | 'used' | 'kept' | 'removed'
  /** The fingerprint of the key that the phase applies to. */
  readonly key: string
  /** The number of live members involved in this phase. */
  readonly members: number
  /** The names of the members that still need the new key. */
  readonly awaited: readonly string[]
}

/** Old keys that this node will remove once every member has the new key. */
export interface RetiringKeys {
  /** The fingerprints of the old keys. */
  readonly keys: readonly string[]
  /**
   * The members that still need the new key. Each name maps to a deadline, in milliseconds since the Unix epoch. After
   * the deadline, this node stops waiting for the member.
   */
  readonly awaited: Readonly<Record<string, number>>
  /** In strict mode, the operator's signatures for the remaining steps of the rotation. They are not secret. */
  readonly authorization?: string
}
