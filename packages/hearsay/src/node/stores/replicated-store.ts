import { encodeUtf8 } from '../../base/utf8.ts'
import { DecodeError, type Store, type StoreChange, StoreError, type StoreWrite } from '../../protocols/state/index.ts'
import { Attempts } from '../attempts.ts'
import { HearsayError } from '../errors.ts'
import type { Runtime } from '../runtime.ts'
import type {
  DoneOptions,
  StoredChange,
  StoreDifference,
  StoredEntry,
  StoredWrite,
  StoredWriteOptions,
} from './store-api.ts'
import { storedEntry } from './stored-entry.ts'
import { StoreSession } from './store-session.ts'
import { StoreWatch } from './store-watch.ts'

/** What a store needs of its node. */
export interface StoreHost {
  readonly runtime: Runtime
  readonly layer: Store
  /** @throws HearsayError ERR_READ_ONLY_PARTITION */
  assertMayWrite(): void
  /** Resolves when others have been heard. */
  catchUp(): Promise<void>
  /** @throws HearsayError ERR_BAD_OPTION, ERR_UNAVAILABLE */
  compare(member: string): Promise<StoreDifference>
  /** Lets go of the layer and the storage. Resolves when all that was written is durable. */
  close(): Promise<void>
}

/** From where on, and for how long, changes are told. */
export interface WatchOptions {
  /**
   * The `version` of a change, or of the store: of each key that has changed after it the last change is told; if another
   * process gave it, or if it is 0, all keys are. Default: from now on.
   */
  readonly since?: number
  /** Ends it. */
  readonly signal?: AbortSignal
}

/**
 * A map that every node has a copy of and may change at any time, alone too. Reading asks nobody. What is written is read
 * here at once, and told to others when it is durable here.
 */
export class ReplicatedStore implements AsyncDisposable {
  readonly name: string
  readonly #host: StoreHost
  readonly #attempts: Attempts
  readonly #signal: AbortSignal | undefined
  /** Each with what ends it. */
  readonly #watches = new Map<StoreWatch, () => void>()
  /** Of writes that are not durable yet: what tells that they will not be. */
  readonly #unwritten = new Set<(error: HearsayError) => void>()
  readonly #onAbort = (): void => void this.close()
  #hasNews = false
  #failure: HearsayError | undefined
  #closing: Promise<void> | undefined

  /** @internal use `node.store` */
  constructor(host: StoreHost, name: string, signal: AbortSignal | undefined) {
    this.#host = host
    this.name = name
    this.#attempts = new Attempts(host.runtime)
    this.#signal = signal
    signal?.addEventListener('abort', this.#onAbort, { once: true })
  }

  /** Whether it can neither be read nor written any more. */
  get isClosed(): boolean {
    return this.#closing !== undefined
  }

  /** Keys that have a value. */
  get size(): number {
    return this.#host.layer.size
  }

  /** Grows with each change of this node's copy: see {@link watch}. */
  get version(): number {
    return this.#host.layer.version
  }

  /** The same on all nodes that have the same. */
  get digest(): string {
    return this.#host.layer.digest
  }

  /** What another node had at this time is here, ms since 1970; undefined if none was heard yet. */
  get syncedAt(): number | undefined {
    return this.#host.layer.comparison?.beganMs
  }

  /** What this node has under a key. @throws HearsayError ERR_DAMAGED while a damaged record is fetched anew, ERR_CLOSED */
  get(key: string): StoredEntry | undefined {
    this.#assertOpen()
    const entry = translated(() => this.#host.layer.get(key))
    return entry && storedEntry(entry, this.syncedAt)
  }

  /** All keys with a prefix, in order. @throws HearsayError ERR_CLOSED */
  *entries(prefix = ''): Generator<[key: string, entry: StoredEntry]> {
    this.#assertOpen()
    for (const [key, entry] of this.#host.layer.entries(prefix)) yield [key, storedEntry(entry, this.syncedAt)]
  }

  /** Writes a value. Resolves when it is durable here. For errors see {@link batch}. */
  set(key: string, value: string | Uint8Array, { copies, signal, ...options }: StoredWriteOptions = {}): Promise<void> {
    return this.batch([{ ...options, key, value }], { copies, signal })
  }

  /** Deletes a key, whether it is known here or not. Resolves when that is durable here. For errors see {@link batch}. */
  delete(key: string, options: DoneOptions = {}): Promise<void> {
    return this.batch([{ key, value: undefined }], options)
  }

  /**
   * Several writes at once: this node keeps all or none, others get them one by one. Resolves when they are durable here.
   * @throws HearsayError ERR_BAD_KEY, ERR_TOO_LARGE, ERR_STORE_FULL, ERR_BAD_OPTION or ERR_READ_ONLY_PARTITION: nothing is
   *   written; ERR_FILE or ERR_CLOSED: nobody knows; ERR_ABORTED: it is written here, and perhaps elsewhere
   */
  async batch(writes: readonly StoredWrite[], { copies = 1, signal }: DoneOptions = {}): Promise<void> {
    if (!(Number.isInteger(copies) && copies >= 1))
      throw new HearsayError('ERR_BAD_OPTION', `copies is ${copies}, but must be an integer above 0`)
    let copied: Promise<void> | undefined
    await this.#batch(writes, this.#host.layer, () => {
      if (copies > 1) copied = this.#untilCopied([...new Set(writes.map(({ key }) => key))], copies - 1, signal)
    })
    await copied
  }

  /**
   * A client's way in that never sees an effect without its causes, wherever it goes.
   * @param token of a session on another node, or an earlier one here: then wait for `session.ready()`
   * @throws HearsayError ERR_BAD_OPTION for a token that is none, ERR_CLOSED
   */
  session(token?: string): StoreSession {
    this.#assertOpen()
    const session = translated(() => this.#host.layer.session(token === undefined ? undefined : fromText(token)))
    return new StoreSession(session, {
      syncedAt: () => this.syncedAt,
      read: (action) => {
        this.#assertOpen()
        return translated(action)
      },
      write: (writes) => this.#batch(writes, session),
      until: (begin, signal) => this.#attempts.until(begin, signal),
    })
  }

  /**
   * Compares with one member now, and fetches what is missing here, as happens all the time with random ones.
   * @returns in what the copies differed. What was written in that moment may be among it
   * @throws HearsayError ERR_BAD_OPTION if there is no such member, ERR_UNAVAILABLE if it does not answer, ERR_ABORTED,
   *   ERR_CLOSED
   */
  async compare(member: string, { signal }: Pick<WatchOptions, 'signal'> = {}): Promise<StoreDifference> {
    this.#assertOpen()
    return this.#attempts.until(() => this.#host.compare(member), signal)
  }

  /**
   * Tells of changes, here or elsewhere, of keys with a prefix. Who reads slowly gets fewer turns, and of each key what is
   * there then. Ends with the store or the signal.
   */
  watch(prefix = '', { since, signal }: WatchOptions = {}): AsyncIterableIterator<StoredChange> {
    const watch = new StoreWatch(signal, {
      changeOf: (key, version) => this.#changeOf(key, version),
      onEnd: (ended) => {
        this.#watches.get(ended)?.()
        this.#watches.delete(ended)
      },
    })
    if (this.isClosed) watch.end()
    if (watch.isEnded) return watch
    const onChange = (change: StoreChange): void => this.#onChange(watch, change)
    this.#watches.set(
      watch,
      this.#host.runtime.run(() => this.#host.layer.watch(prefix, onChange, since)),
    )
    return watch
  }

  /**
   * Waits until this node has joined its cluster and has all that another one has now, or until it is clear that no other
   * has the store open.
   * @throws HearsayError ERR_ABORTED, ERR_CLOSED
   */
  async ready({ signal }: Pick<WatchOptions, 'signal'> = {}): Promise<void> {
    this.#assertOpen()
    await this.#attempts.until(() => this.#host.catchUp(), signal)
  }

  /** Lets go of the store. Resolves when all that was written is durable. */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** @internal something has changed */
  tell(): void {
    this.#hasNews = false
    for (const watch of this.#watches.keys()) watch.ring()
  }

  /** @internal the storage has failed: what is not durable yet will never be */
  fail(error: Error): void {
    this.#failure = new HearsayError('ERR_FILE', `store "${this.name}" cannot be written: ${error.message}`, {
      cause: error,
    })
    this.#giveUp(this.#failure)
  }

  async #close(): Promise<void> {
    this.#signal?.removeEventListener('abort', this.#onAbort)
    for (const watch of [...this.#watches.keys()]) watch.end()
    this.#attempts.fail(this.#closed())
    try {
      await this.#host.close()
    } finally {
      this.#giveUp(this.#closed())
    }
  }

  #giveUp(error: HearsayError): void {
    for (const reject of this.#unwritten) reject(error)
    this.#unwritten.clear()
  }

  /** @param into the store itself, or a session of it. @param onDurable called before others hear of it */
  async #batch(writes: readonly StoredWrite[], into: Pick<Store, 'batch'>, onDurable?: () => void): Promise<void> {
    this.#assertOpen()
    if (this.#failure !== undefined) throw this.#failure
    this.#host.assertMayWrite()
    const inBytes = writes.map((write) => ({ ...write, value: bytesOf(write) }))
    await this.#write(inBytes, into, onDurable)
  }

  async #untilCopied(keys: readonly string[], others: number, signal: AbortSignal | undefined): Promise<void> {
    let end: (() => void) | undefined
    const copied = (): Promise<void> =>
      new Promise((resolve) => (end = this.#host.layer.whenCopied(keys, others, resolve)))
    try {
      await this.#attempts.until(copied, signal)
    } finally {
      end?.()
    }
  }

  #write(writes: readonly StoreWrite[], into: Pick<Store, 'batch'>, tell?: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const { runtime } = this.#host
      const onDurable = (): void => {
        this.#unwritten.delete(reject)
        tell?.()
        resolve()
      }
      this.#unwritten.add(reject)
      try {
        translated(() => runtime.run(() => into.batch(writes, onDurable)))
      } catch (error) {
        this.#unwritten.delete(reject)
        throw error // which rejects
      }
    })
  }

  /** Those who wait are told when the node's handler has come to its end. */
  #onChange(watch: StoreWatch, { key, version }: StoreChange): void {
    watch.add(key, version)
    if (this.#hasNews) return
    this.#hasNews = true
    this.#host.runtime.env.emit({ type: 'store-changed', store: this.name } as StoreChangedEvent)
  }

  #changeOf(key: string, version: number): StoredChange | undefined {
    try {
      return { key, entry: this.get(key), version }
    } catch (error) {
      if (error instanceof HearsayError) return undefined
      throw error
    }
  }

  #assertOpen(): void {
    if (this.isClosed) throw this.#closed()
  }

  #closed(): HearsayError {
    return new HearsayError('ERR_CLOSED', `the store "${this.name}" is closed`)
  }
}

/** Somebody watches a store of this node, and it has changed. */
export interface StoreChangedEvent {
  readonly type: 'store-changed'
  readonly store: string
}

function fromText(token: string): Uint8Array {
  return new Uint8Array(Buffer.from(token, 'base64url'))
}

function bytesOf({ key, value }: StoredWrite): Uint8Array | undefined {
  if (typeof value === 'string') return encodeUtf8(value)
  if (value === undefined || value instanceof Uint8Array) return value
  const advice = 'it must be text or bytes; JSON.stringify makes text of most things'
  throw new HearsayError('ERR_BAD_OPTION', `the value of ${key} is of type ${typeof value}: ${advice}`)
}

/** @throws HearsayError with the same code for each error of the layer */
function translated<T>(action: () => T): T {
  try {
    return action()
  } catch (error) {
    if (error instanceof StoreError) throw new HearsayError(error.code, error.message, { cause: error })
    if (error instanceof DecodeError)
      throw new HearsayError('ERR_BAD_OPTION', `it is no token of a session: ${error.message}`, { cause: error })
    if (error instanceof RangeError) throw new HearsayError('ERR_BAD_OPTION', error.message, { cause: error })
    throw error
  }
}
