import type { Session } from '../../protocols/state/index.ts'
import type { StoredEntry, StoredWrite, StoredWriteOptions } from './store-api.ts'
import { storedEntry } from './stored-entry.ts'

/** What a session needs of its store. */
export interface SessionHost {
  /** What another node had at this time is here. */
  syncedAt(): number | undefined
  /** @throws HearsayError for what the layer throws; ERR_CLOSED */
  read<T>(action: () => T): T
  write(writes: readonly StoredWrite[]): Promise<void>
  /** @throws HearsayError ERR_ABORTED, ERR_CLOSED */
  until(begin: () => Promise<void>, signal: AbortSignal | undefined): Promise<void>
}

/**
 * One client's way into a store. It reads its own writes, never goes back, and never sees an effect without its causes. A
 * client that changes nodes takes its {@link token} along. Guarantees and limits: src/state/store/README.md.
 */
export class StoreSession {
  readonly #session: Session
  readonly #host: SessionHost

  /** @internal use `store.session` */
  constructor(session: Session, host: SessionHost) {
    this.#session = session
    this.#host = host
  }

  /**
   * What another node must have before this client goes on there, as text for a cookie or a header: to be given to
   * `store.session`. Take it once the last write has resolved.
   * @throws HearsayError ERR_TOO_MANY_CAUSES, ERR_CLOSED
   */
  get token(): string {
    return Buffer.from(this.#host.read(() => this.#session.token)).toString('base64url')
  }

  /**
   * Waits until this node has all that the client has seen elsewhere. Before that it can neither be read nor written.
   * @throws HearsayError ERR_ABORTED, ERR_CLOSED
   */
  async ready({ signal }: { readonly signal?: AbortSignal } = {}): Promise<void> {
    let stop = (): void => {}
    const caughtUp = (): Promise<void> => new Promise((resolve) => (stop = this.#session.onceCaughtUp(resolve)))
    await this.#host.until(caughtUp, signal).finally(() => stop())
  }

  /** @throws HearsayError ERR_NOT_CAUGHT_UP before {@link ready}, ERR_DAMAGED, ERR_CLOSED */
  get(key: string): StoredEntry | undefined {
    const entry = this.#host.read(() => this.#session.get(key))
    return entry && storedEntry(entry, this.#host.syncedAt())
  }

  /** All keys with a prefix, in order. @throws HearsayError ERR_NOT_CAUGHT_UP, ERR_CLOSED */
  entries(prefix = ''): [key: string, entry: StoredEntry][] {
    const entries = this.#host.read(() => [...this.#session.entries(prefix)])
    return entries.map(([key, entry]) => [key, storedEntry(entry, this.#host.syncedAt())])
  }

  /** Writes a value. For the rest see {@link batch}. */
  set(key: string, value: string | Uint8Array, options: StoredWriteOptions = {}): Promise<void> {
    return this.batch([{ ...options, key, value }])
  }

  /** Deletes a key. For the rest see {@link batch}. */
  delete(key: string): Promise<void> {
    return this.batch([{ key, value: undefined }])
  }

  /**
   * Several writes at once: every session sees all of them or none, on every node. Resolves when they are durable here.
   * @throws HearsayError as `ReplicatedStore.batch`; also ERR_NOT_CAUGHT_UP, ERR_TOO_MANY_CAUSES: nothing is written
   */
  batch(writes: readonly StoredWrite[]): Promise<void> {
    return this.#host.write(writes)
  }
}
