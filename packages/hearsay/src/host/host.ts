import type { FileSystem } from 'hearsay-common/io'
import type { TimerId } from '../core/env.ts'
import type { RecordStorage } from '../core/record-storage.ts'
import type { Network } from './network.ts'
import type { SeedSource } from './seed-source.ts'

/**
 * The machine that a node runs on, as plugins see it. If a plugin uses only the host for time, randomness and files,
 * the plugin runs unchanged on Node.js, in the virtual cluster and in a browser.
 */
export interface Host {
  /** Returns the wall-clock time in milliseconds since the Unix epoch. It can jump, and differs between nodes. */
  wallClock(): number
  /**
   * Returns a monotonic time in fractional milliseconds. The clock does not advance while the node is unable to run.
   */
  now(): number
  /**
   * Returns a monotonic time in milliseconds, for measuring how long work takes. Unlike `now()`, it advances while a
   * handler runs.
   */
  elapsed(): number
  /**
   * If the process has just resumed from a pause, sends the layers a `lag` event now. Without this call, they get the
   * event at the next input or timer. Call this method before any decision that a pause could affect.
   */
  reportLag(): void
  /** Returns a random uint32. Not for secrets: use `crypto.randomBytes`. */
  random(): number
  /**
   * Calls `action` once after `delayMs`, which is capped at 24 days. Timers are canceled once the node has closed.
   * @returns A function that cancels the timer.
   */
  schedule(delayMs: number, action: () => void): () => void
  /** Calls `action` in the next turn of the event loop, after pending I/O. Use it to split up long computations. */
  defer(action: () => void): void
  /** Calls `action` when the current callback has returned, before any further I/O. Use it to combine writes. */
  afterCallback(action: () => void): void
  /**
   * Tells the host that `work` is external I/O, such as a database call. Returns the result of `work`. In a simulation,
   * virtual time does not advance until `work` settles.
   */
  track<T>(work: Promise<T>): Promise<T>
  /** The memory that the process can keep on its JavaScript heap, in bytes. */
  readonly maxHeapBytes: number
  readonly crypto: HostCrypto
  readonly files: FileSystem
  /**
   * Opens the durable key-value storage in a folder. Creates the storage if necessary.
   * @param onFailure - Called if the storage fails later. The storage then acknowledges no writes until `retry()`.
   * @param isReplica - Whether the workers of a host may share the folder, each with a copy of its own. See
   *   {@link ClosableStorage.copy}. Default: `false`.
   * @throws {HearsayError} `ERR_BUSY`, `ERR_CORRUPT`, `ERR_DISK_FULL`, `ERR_FILE` or `ERR_MISSING_DEPENDENCY`.
   */
  openStorage(path: string, onFailure: (error: Error) => void, isReplica?: boolean): Promise<ClosableStorage>
  /**
   * @internal Takes the lock on a folder, as `openStorage()` does. The lock works between containers, and ends with its
   * process. Resolves with undefined if the lock is held.
   */
  tryLock(folder: string): Promise<Lock | undefined>
  /** @internal Returns whether a folder's lock is held. Unlike `tryLock()`, the call is invisible to other processes. */
  isLocked(folder: string): Promise<boolean>
  /** @internal Returns whether a folder ends with its container. */
  isEphemeral(folder: string): Promise<boolean>
  /** @internal Prints a line for the operator of a node that has no logger. A simulation prints nothing. */
  notify(message: string): void
}

/** The exclusive lock on a folder. */
export interface Lock {
  close(): Promise<void>
}

/** The storage behind a durable store. */
export interface ClosableStorage extends RecordStorage {
  /** Set if the storage is one of the copies in a folder that workers share. */
  readonly copy?: {
    /** The folder of this copy. */
    readonly folder: string
    /** @internal Whether other copies had records when this one was opened. */
    readonly hasOthers?: boolean
    /**
     * Passes each other copy that is not in use to `merge`, and empties it if `merge` resolves with true. Resolves with the
     * number of other copies that are in use.
     */
    mergeOthers(merge: (other: RecordStorage) => Promise<boolean>): Promise<number>
  }
  /** Removes all records in one step. No write may be pending. Folder-backed storage implements this method. */
  clear?(): Promise<void>
  /** Called when the store closes. Must resolve when all writes are durable. */
  close?(): Promise<void>
  /**
   * Retries the writes that a storage failure left uncommitted, and acknowledges them. Rejects if the storage still
   * fails. Resolves if the storage works again or has been closed. Folder-backed storage implements this method.
   */
  retry?(): Promise<void>
}

/** The parts of a host that only the kernel and the transport use. */
export interface NodeHost extends Host {
  /**
   * Frees a large buffer at once, if `bytes` is all of it. Nothing may use the buffer afterward. Left to the garbage
   * collector, such buffers cause full collections, which cost more than encrypting them.
   */
  free?(bytes: Uint8Array): void
  readonly network: Network
  /**
   * True if no running cluster can have this node's address as a seed, for example because the system chose the port.
   */
  readonly isAddressNew: boolean
  /** Starts delivering protocol timers. */
  start(target: TimerTarget): void
  /**
   * Sets a protocol timer. The timer uses the same clock as `now()`. Unlike `schedule()`, this method allocates no
   * memory.
   */
  setTimer(delayMs: number, kind: number, key: number): TimerId
  clearTimer(timer: TimerId): void
  /** The recent event loop lag in milliseconds. */
  readonly lagMs: number
  /**
   * Returns the discovery source for a seed such as `srv:NAME`, or `undefined` if the seed is a plain address.
   * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_UNSUPPORTED`.
   */
  seedSource(seed: string, defaultPort: number): SeedSource | undefined
  /** Stops the protocol timers and closes the network. File access, storage and `schedule()` still work. */
  stop(): Promise<void>
  /** Cancels all remaining timers. No other method of the host may be called afterwards. */
  close(): void
}

/** The object that a host notifies when a protocol timer expires, or when one of the host's callbacks throws. */
export interface TimerTarget {
  onTimer(kind: number, key: number): void
  /** The process was unable to run for `ms` milliseconds. */
  onLag(ms: number): void
  /** Called when a timer, a deferred action or a network listener throws. The host keeps running. */
  onError(error: unknown): void
  /** Asserts the node's expensive invariants. Only a simulation calls this method, between two steps. */
  checkInvariants?(): void
}

/** Cryptographic primitives. The virtual cluster's implementation only checks that keys match, and does not encrypt. */
export interface HostCrypto {
  randomBytes(length: number): Uint8Array
  /**
   * Encrypts with AES-GCM and a unique nonce.
   * @param key - 16, 24 or 32 bytes.
   * @returns memberlist's format: the byte 1, the nonce (12 bytes), the ciphertext and the tag (16 bytes).
   */
  encrypt(key: Uint8Array, plain: Uint8Array, aad: Uint8Array): Uint8Array
  /** Reverses {@link encrypt}, ignoring the first byte. Returns `undefined` if authentication fails. */
  decrypt(key: Uint8Array, encrypted: Uint8Array, aad: Uint8Array): Uint8Array | undefined
  /**
   * Starts one side of a `Noise_NNpsk0_25519_AESGCM_SHA256` handshake.
   * @param psk - The pre-shared key: 32 bytes.
   * @param prologue - Data that both sides must agree on.
   */
  handshake(role: 'initiator' | 'responder', psk: Uint8Array, prologue: Uint8Array): Handshake
  /** Returns the SHA-256 digest that signatures are based on. */
  hash(bytes: Uint8Array): Uint8Array
  /** Imports an Ed25519 private key of 32 bytes. */
  signingKey(privateKey: Uint8Array): SigningKey
  /** Imports an Ed25519 public key of 32 bytes. */
  verifier(publicKey: Uint8Array): Verifier
}

/** The size of an Ed25519 public or private key. */
export const SIGNING_KEY_BYTES = 32
/** The size of an Ed25519 signature. */
export const SIGNATURE_BYTES = 64

/** An Ed25519 private key. */
export interface SigningKey {
  readonly publicKey: Uint8Array
  sign(message: Uint8Array): Uint8Array
}

/** Verifies signatures for one public key. Returns whether `signature` (64 bytes) is valid for `message`. */
export type Verifier = (message: Uint8Array, signature: Uint8Array) => boolean

/** The size of each of the two handshake messages: an ephemeral public key and an authentication tag. */
export const HANDSHAKE_MESSAGE_BYTES = 48

/**
 * One side of a Noise handshake. The initiator writes and then reads; the responder reads and then writes.
 *
 * An attacker can replay the initiator's message. The responder must therefore decrypt a record before it can be sure
 * that the initiator has the key.
 */
export interface Handshake {
  write(): Uint8Array
  /** Returns whether the message is authentic. After `false` the handshake cannot be used. */
  read(message: Uint8Array): boolean
  /** Returns the cipher for the connection. Call it after both handshake messages have been processed. */
  split(): RecordCipher
  /**
   * A hash of the handshake messages so far. After the handshake, it is the same on both sides and unique to the
   * connection.
   */
  readonly hash: Uint8Array
}

/** Encrypts the records of one connection, in order. A record has at most 65,535 bytes, including a 16-byte tag. */
export interface RecordCipher {
  /** Encrypts a record. Returns the ciphertext in several parts, to avoid a costly copy. */
  encrypt(plain: Uint8Array): readonly Uint8Array[]
  /**
   * Decrypts `record` into a new buffer, so the caller may reuse `record`. Returns `undefined` if the record is forged,
   * replayed or out of order.
   */
  decrypt(record: Uint8Array): Uint8Array | undefined
}
