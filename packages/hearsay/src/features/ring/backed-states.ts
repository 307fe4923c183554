import { errorMessage, HearsayError } from 'hearsay-common'
import type { RingState } from './api.ts'
import type { RingContext } from './context.ts'
import type { KeyState } from './handoff.ts'
import { badState, type Commit, type Eventual, isSame, KeyStates, andThen } from './key-states.ts'
import { shardOf } from './protocol/placement.ts'
import { Entry } from './protocol/replication/shard-copy.ts'
import { decode, encode } from './wire.ts'
import type { Backups } from './backups.ts'

/** The version of a state that may differ from every entry. It is replaced before the key is used again. */
const INVALID = -1
const KEYS_PER_STEP = 256
const RETRY_MS = 500

/**
 * The application's `state` in a ring with backups. The encoded copies are the truth, and `state` holds the decoded
 * entries of the shards that this node serves.
 */
export class BackedStates extends KeyStates {
  readonly #backups: Backups
  readonly #touch: (key: string) => Promise<unknown>
  /** The version of the entry that `state` has for each key. A key that is not listed was added by the application. */
  readonly #installed = new Map<string, number>()

  /** @param touch - Takes a key's turn, and does nothing with it. Does not wait for a key that is in use. */
  constructor(
    ring: RingContext,
    state: RingState<unknown>,
    backups: Backups,
    touch: (key: string) => Promise<unknown>,
  ) {
    super(ring, state)
    this.#backups = backups
    this.#touch = touch
  }

  override isCurrent(key: string): boolean {
    return super.isCurrent(key) && !this.#needsEntry(key)
  }

  protected override prepare(key: string): Eventual<Commit> {
    const { generation } = this.#backups
    return andThen(this.#load(key), () => {
      this.assertDecodable(key)
      if (this.#installed.has(key)) return () => this.#save(key, generation, false)
      return andThen(this.state.get(key), (unsaved) => () => this.#save(key, generation, unsaved !== undefined))
    })
  }

  override async discard(key: string): Promise<boolean> {
    const { generation } = this.#backups
    await this.#load(key)
    const existed = await super.discard(key)
    await this.#save(key, generation, false)
    return existed
  }

  /** The next owner collects the copies. It is handed only what the application has put into `state` by itself. */
  override outgoing(key: string): Eventual<KeyState | undefined> {
    return this.#installed.has(key) ? undefined : super.outgoing(key)
  }

  override remove(key: string): unknown {
    return andThen(super.remove(key), () => this.#installed.delete(key))
  }

  /** A saved state wins over one that has never been saved. */
  override install(state: KeyState, from: string, timeout: AbortController): unknown {
    const { key } = state
    if (this.#installed.has(key)) return undefined
    return andThen(super.install(state, from, timeout), () => {
      if (this.#isServed(key)) this.ring.host.defer(() => void this.#touch(key).catch(() => {}))
    })
  }

  override onCutOff(key: string): void {
    super.onCutOff(key)
    this.#installed.set(key, INVALID)
  }

  /** Combines two encoded states with the option `merge`. Returns undefined if that fails. */
  merge(key: string, ours: Uint8Array, theirs: Uint8Array): Uint8Array | undefined {
    const { settings, warn } = this.ring
    try {
      const [local, received] = [ours, theirs].map((bytes) => decode(settings, bytes, 'state'))
      return encode(settings, settings.merge?.(local, received, key), 'state')
    } catch (error) {
      warn('ERR_HANDOFF_FAILED', `cannot merge the states of key "${key}": ${errorMessage(error)}`)
      return undefined
    }
  }

  /** Installs the entries of all served shards in `state`, and saves the states that have no entry yet. */
  async reconcile(isCurrent: () => boolean): Promise<void> {
    const { host, warn } = this.ring
    for (let hasFailed = true; hasFailed && isCurrent(); ) {
      const onError = (key: string, error: unknown): void => {
        // A bad state has been reported, and must not hold up the others.
        if (error instanceof HearsayError && error.code === 'ERR_UNDECODABLE') return
        hasFailed ||= this.#needsEntry(key)
        warn('ERR_HANDOFF_FAILED', `cannot install or save the state of key "${key}": ${errorMessage(error)}`)
      }
      let work: Promise<unknown>[] = []
      let count = 0
      hasFailed = false
      try {
        for (const key of this.#allKeys()) {
          const isSaved = this.#installed.has(key) && !this.#needsEntry(key)
          if (!isSaved && this.#isServed(key))
            work.push(this.#touch(key).catch((error: unknown) => onError(key, error)))
          if (work.length < KEYS_PER_STEP && ++count % (32 * KEYS_PER_STEP) !== 0) continue
          await Promise.all([...work, new Promise<void>((resolve) => host.defer(resolve))])
          if (!isCurrent()) return
          work = []
        }
      } catch {
        hasFailed = true // the scan for a handoff reports that keys() has thrown
      }
      await Promise.all(work)
      if (hasFailed) await new Promise<void>((resolve) => host.schedule(RETRY_MS, resolve))
    }
  }

  *#allKeys(): Generator<string> {
    for (const key of this.keys()) if (typeof key === 'string' && this.#backups.get(key) === undefined) yield key
    for (const { id, copy } of this.#backups.table)
      if (this.#backups.prepare(id) === 'serving') for (const [key] of copy.entries) yield key
  }

  #isServed(key: string): boolean {
    return this.#backups.prepare(shardOf(key)) === 'serving'
  }

  #versionOf(key: string): number {
    const entry = this.#backups.get(key)
    return entry === undefined || entry.isTombstone ? 0 : entry.version
  }

  /** Returns whether the key's state must be replaced by its entry. */
  #needsEntry(key: string): boolean {
    return this.#versionOf(key) !== (this.#installed.get(key) ?? 0)
  }

  #load(key: string): Eventual<unknown> {
    if (!this.#needsEntry(key)) return undefined
    const version = this.#versionOf(key)
    const timeout = new AbortController()
    this.#installed.set(key, INVALID)
    return this.ring.hooks
      .write(key, () => this.put(key, this.#backups.get(key)?.value, timeout))
      .then(
        () => this.#setVersion(key, version),
        (error: unknown) => {
          timeout.abort(error)
          throw error
        },
      )
  }

  #setVersion(key: string, version: number): void {
    if (version === 0) this.#installed.delete(key)
    else this.#installed.set(key, version)
  }

  /** @param wasUnsaved - Whether the key had a state without an entry. After a failure, nothing could replace that one. */
  async #save(key: string, generation: number, wasUnsaved: boolean): Promise<void> {
    let problem: unknown
    try {
      const bytes = await this.read(key)
      this.remember(key, bytes)
      const version = await this.#write(key, bytes, generation)
      if (version !== undefined) return this.#setVersion(key, version)
      const message = `this node lost key "${key}" before its backups had confirmed the change; it may or may not be saved`
      problem = new HearsayError(this.ring.ownership.isInTerm ? 'ERR_MEMBER_LOST' : 'ERR_NO_QUORUM', message)
    } catch (error) {
      problem = badState(key, error)
    }
    if (!wasUnsaved) this.#installed.set(key, INVALID)
    if (this.#isServed(key)) await Promise.resolve(this.#load(key)).catch(() => {}) // the next request tries again
    throw problem
  }

  /** Resolves with the key's version once its backups have it, or with undefined if this node has lost the key. */
  async #write(key: string, bytes: Uint8Array | undefined, generation: number): Promise<number | undefined> {
    const backups = this.#backups
    this.ring.host.reportLag()
    const shard = generation === backups.generation ? backups.open(shardOf(key)) : undefined
    if (shard === undefined) return undefined
    const version = this.#versionOf(key)
    if (isSame(bytes, shard.get(key)?.value)) return (await backups.committed(shard.id)) ? version : undefined
    const stamp = backups.nextStamp(shard)
    const entry = bytes === undefined ? backups.tombstone(stamp) : new Entry(stamp, bytes, Number.POSITIVE_INFINITY)
    const refusal = backups.checkRoom(shard, key, entry)
    if (refusal !== undefined) throw refusal
    this.onChanged(key)
    if (!(await backups.write(shard, { ...stamp, entries: [[key, entry]], result: undefined }))) return undefined
    return bytes === undefined ? 0 : stamp.version
  }
}
