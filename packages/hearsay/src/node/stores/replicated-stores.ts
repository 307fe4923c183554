import { nativeBytes } from '../../codec/index.ts'
import type { PeerId } from '../../core/env.ts'
import type { Event } from '../../core/event.ts'
import type { Stack } from '../../core/stack.ts'
import { STORE_TAGS, STORES_TAGS } from '../../core/tags.ts'
import { type CopyDifference, type OpenStore, Stores, type StoresEvent, type StoresPorts } from '../../protocols/state/index.ts'
import { HearsayError } from '../errors.ts'
import type { Partition } from '../partition.ts'
import type { Runtime } from '../runtime.ts'
import type { ReplicatedListener } from '../values/replicated-values.ts'
import { type CheckedStore, checkStore } from './check-store.ts'
import { openStorage } from './open-storage.ts'
import { ReplicatedStore, type StoreChangedEvent } from './replicated-store.ts'
import type { ClosableStorage, OpenStoreOptions, StoreDifference, StoreInfo } from './store-api.ts'
import { comparisonInfo, storeInfo } from './store-info.ts'
import type { StoreSecrets } from './store-secrets.ts'
import { refusedWarning, renewedWarning } from './store-warnings.ts'
import { ToldLater } from './told-later.ts'
import { assertMayWrite } from './write-policy.ts'

/** What the stores of a node tell it, and need of it. */
export interface StoresListener extends ReplicatedListener {
  /** Undefined if the node does not watch for partitions. */
  partition(): Partition | undefined
  secretsOf(store: string): StoreSecrets
  /** Of members, by where they are. */
  names(): ReadonlyMap<PeerId, string>
}

/** A store of this node. */
interface Held {
  readonly open: OpenStore
  readonly store: ReplicatedStore
  /** Who waits until others have been heard. */
  readonly waiting: (() => void)[]
}

/** The stores that a node has open. */
export class ReplicatedStores {
  readonly #runtime: Runtime
  readonly #layer: Stores
  readonly #listener: StoresListener
  readonly #held = new Map<string, Held>()
  /** Names that are open, being opened or being closed. */
  readonly #taken = new Set<string>()
  #isClosed = false

  constructor(stack: Stack, ports: Omit<StoresPorts, 'bytes'>, runtime: Runtime, listener: StoresListener) {
    this.#runtime = runtime
    this.#listener = listener
    const bytes = nativeBytes(runtime.book)
    this.#layer = stack.add({ ...STORE_TAGS, ...STORES_TAGS }, (env) => new Stores(env, { ...ports, bytes }))
  }

  /** What `node.store` does. */
  async open(name: string, options: OpenStoreOptions): Promise<ReplicatedStore> {
    const checked = checkStore(name, options, this.#listener.partition())
    if (this.#taken.has(name)) throw new HearsayError('ERR_BUSY', `store "${name}" is open here: use that one`)
    this.#taken.add(name)
    try {
      const opening = openStorage(options.durable, (error) => this.#onFailure(name, error))
      return await this.#begin(name, checked, await this.#runtime.outside(opening))
    } catch (error) {
      this.#taken.delete(name)
      throw error
    }
  }

  /** How each store stands. */
  info(): StoreInfo[] {
    const nameOf = this.#naming()
    return [...this.#held.values()].map(({ open }) => storeInfo(open, nameOf))
  }

  /** The keys of the cluster were changed: stores are compared by others from now on. */
  renewSecrets(): void {
    this.#runtime.run(() => {
      for (const [name, { open }] of this.#held) open.store.renewSecrets(this.#listener.secretsOf(name))
    })
  }

  /** A fact from the stack. */
  onEvent(event: Event): void {
    const fact = event as StoresEvent | StoreChangedEvent
    if (fact.type === 'store-changed') this.#held.get(fact.store)?.store.tell()
    else if (fact.type === 'store-ready') for (const go of this.#held.get(fact.store)?.waiting.splice(0) ?? []) go()
    else if (fact.type === 'store-refused') this.#listener.onWarning(refusedWarning(fact.store, fact, this.#runtime))
    else if (fact.type === 'store-renewed') this.#listener.onWarning(renewedWarning(fact.store, fact))
  }

  /** Resolves when all that was written is durable. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all([...this.#held.values()].map(({ store }) => store.close()))
  }

  /** Much may have happened while the storage was opened. */
  async #begin(name: string, checked: CheckedStore, storage: ClosableStorage): Promise<ReplicatedStore> {
    try {
      if (this.#isClosed) throw new HearsayError('ERR_CLOSED', 'the node is closed')
      if (checked.signal?.aborted === true) throw new HearsayError('ERR_ABORTED', `store "${name}" was aborted`)
      return this.#hold(name, checked, storage)
    } catch (error) {
      await storage.close?.()
      throw error
    }
  }

  #hold(
    name: string,
    { policy, conflicts, priorities, settings, signal }: CheckedStore,
    storage: ClosableStorage,
  ): ReplicatedStore {
    const runtime = this.#runtime
    const wallMs = (): number => runtime.wallClock()
    const secrets = this.#listener.secretsOf(name)
    const setup = { storage: new ToldLater(storage, runtime), wallMs, conflicts, priorities, ...secrets }
    const open = runtime.run(() => this.#layer.open(name, setup, settings))
    const waiting: (() => void)[] = []
    const host = {
      runtime,
      layer: open.store,
      assertMayWrite: () => assertMayWrite(name, policy, this.#listener.partition()),
      catchUp: () => this.#catchUp(name, waiting),
      compare: (member: string) => this.#compare(open, member),
      close: () => this.#close(name, storage),
    }
    const store = new ReplicatedStore(host, name, signal)
    this.#held.set(name, { open, store, waiting })
    void this.#catchUp(name, waiting) // so that others who come later know whether to believe this copy
    return store
  }

  async #close(name: string, storage: ClosableStorage): Promise<void> {
    this.#runtime.run(() => this.#layer.close(name))
    this.#held.delete(name)
    try {
      await storage.close?.()
    } finally {
      this.#taken.delete(name)
    }
  }

  async #catchUp(name: string, waiting: (() => void)[]): Promise<void> {
    await this.#listener.joined()
    await new Promise<void>((resolve) => {
      waiting.push(resolve)
      this.#runtime.run(() => this.#layer.catchUp(name))
    })
  }

  async #compare({ name, store }: OpenStore, member: string): Promise<StoreDifference> {
    const { env } = this.#runtime
    const [peer] = [...this.#listener.names()].find((known) => known[1] === member && known[0] !== env.self) ?? []
    if (peer === undefined) throw new HearsayError('ERR_BAD_OPTION', `no other member is called "${member}"`)
    const comparing = new Promise<CopyDifference | undefined>((resolve) =>
      this.#runtime.run(() => store.compareWith(peer, resolve)),
    )
    const found = await comparing
    if (found !== undefined) return { ...comparisonInfo(found, this.#naming()), keys: found.keys }
    const message = `member "${member}" does not answer for store "${name}": it is away, or does not have it open`
    throw new HearsayError('ERR_UNAVAILABLE', message)
  }

  #naming(): (peer: PeerId) => string {
    const names = this.#listener.names()
    return (peer) => names.get(peer) ?? this.#runtime.book.describe(peer)
  }

  #onFailure(name: string, error: Error): void {
    this.#held.get(name)?.store.fail(error)
    const advice = 'it takes no more writes; mend the disk, and start this process anew'
    this.#listener.onWarning({
      code: 'ERR_FILE',
      message: `the storage of store "${name}" failed: ${error.message}: ${advice}`,
    })
  }
}
