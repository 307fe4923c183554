import { nativeBytes } from '../../codec/index.ts'
import type { PeerId } from '../../core/env.ts'
import type { LayerEvent } from '../../core/event.ts'
import type { Stack } from '../../core/stack.ts'
import { STORE_TAGS, STORES_TAGS } from '../../core/tags.ts'
import {
  type ReplicaDifference,
  type MultiplexedStore,
  StoreMultiplexer,
  type StoreMultiplexerEvent,
  type StoreMultiplexerPorts,
} from '../../protocols/state/index.ts'
import { HearsayError } from '../errors.ts'
import type { Partition } from '../partition.ts'
import type { Runtime } from '../runtime.ts'
import type { RegistryHost } from '../values/crdt-registry.ts'
import { type ValidatedStoreOptions, validateStoreOptions } from './validate-options.ts'
import { openStorage } from './open-storage.ts'
import { ReplicatedStore, type StoreChangedEvent } from './replicated-store.ts'
import type { ClosableStorage, OpenStoreOptions, StoreDifference, StoreInfo } from './store-api.ts'
import { comparisonInfo, storeInfo } from './store-info.ts'
import type { StoreSecrets } from './store-secrets.ts'
import { rejectedWarning, resyncedWarning } from './store-warnings.ts'
import { AsyncStorageAdapter } from './async-storage-adapter.ts'
import { assertMayWrite } from './write-policy.ts'

/** The node services that a {@link StoreRegistry} uses. */
export interface StoreRegistryHost extends RegistryHost {
  /** Returns the partition detector, or undefined if the `partition` option is not set. */
  partition(): Partition | undefined
  secretsFor(store: string): StoreSecrets
  /** Returns the member names by peer id. */
  names(): ReadonlyMap<PeerId, string>
}

/** An open store and its public handle. */
interface RegistryEntry {
  readonly open: MultiplexedStore
  readonly store: ReplicatedStore
  /** Callbacks to run when the store has caught up. */
  readonly waiting: (() => void)[]
}

/** Opens, tracks and closes the stores of one node. */
export class StoreRegistry {
  readonly #runtime: Runtime
  readonly #layer: StoreMultiplexer
  readonly #host: StoreRegistryHost
  readonly #entries = new Map<string, RegistryEntry>()
  /** Names of the stores that are open, opening or closing. */
  readonly #reservedNames = new Set<string>()
  #isClosed = false

  constructor(stack: Stack, ports: Omit<StoreMultiplexerPorts, 'bytes'>, runtime: Runtime, host: StoreRegistryHost) {
    this.#runtime = runtime
    this.#host = host
    const bytes = nativeBytes(runtime.book)
    this.#layer = stack.add({ ...STORE_TAGS, ...STORES_TAGS }, (env) => new StoreMultiplexer(env, { ...ports, bytes }))
  }

  /** Implements `node.store`. */
  async open(name: string, options: OpenStoreOptions): Promise<ReplicatedStore> {
    const checked = validateStoreOptions(name, options, this.#host.partition())
    if (this.#reservedNames.has(name))
      throw new HearsayError('ERR_BUSY', `store "${name}" is already open on this node: reuse that handle`)
    this.#reservedNames.add(name)
    try {
      const opening = openStorage(options.durable, (error) => this.#onFailure(name, error))
      return await this.#begin(name, checked, await this.#runtime.trackExternal(opening))
    } catch (error) {
      this.#reservedNames.delete(name)
      throw error
    }
  }

  /** Returns the status of every open store. */
  info(): StoreInfo[] {
    const nameOf = this.#nameResolver()
    return [...this.#entries.values()].map(({ open }) => storeInfo(open, nameOf))
  }

  /** Derives new reconciliation secrets after the cluster's keyring has changed. */
  rotateSecrets(): void {
    this.#runtime.run(() => {
      for (const [name, { open }] of this.#entries) open.store.rotateSecrets(this.#host.secretsFor(name))
    })
  }

  /** Handles an event from the protocol stack. */
  onEvent(event: LayerEvent): void {
    const storeEvent = event as StoreMultiplexerEvent | StoreChangedEvent
    if (storeEvent.type === 'store-changed') this.#entries.get(storeEvent.store)?.store.notify()
    else if (storeEvent.type === 'store-ready')
      for (const resolve of this.#entries.get(storeEvent.store)?.waiting.splice(0) ?? []) resolve()
    else if (storeEvent.type === 'store-rejected')
      this.#host.onWarning(rejectedWarning(storeEvent.store, storeEvent, this.#runtime))
    else if (storeEvent.type === 'store-resynced') this.#host.onWarning(resyncedWarning(storeEvent.store, storeEvent))
  }

  /** Closes all stores. Resolves when all writes are durable. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all([...this.#entries.values()].map(({ store }) => store.close()))
  }

  /** Checks again that the node is open and the signal not aborted, because opening the storage is asynchronous. */
  async #begin(name: string, checked: ValidatedStoreOptions, storage: ClosableStorage): Promise<ReplicatedStore> {
    try {
      if (this.#isClosed) throw new HearsayError('ERR_CLOSED', 'the node is closed')
      if (checked.signal?.aborted === true) throw new HearsayError('ERR_ABORTED', `opening store "${name}" was aborted`)
      return this.#register(name, checked, storage)
    } catch (error) {
      await storage.close?.()
      throw error
    }
  }

  #register(
    name: string,
    { policy, conflicts, priorities, settings, signal }: ValidatedStoreOptions,
    storage: ClosableStorage,
  ): ReplicatedStore {
    const runtime = this.#runtime
    const wallMs = (): number => runtime.wallClock()
    const secrets = this.#host.secretsFor(name)
    const setup = { storage: new AsyncStorageAdapter(storage, runtime), wallMs, conflicts, priorities, ...secrets }
    const open = runtime.run(() => this.#layer.open(name, setup, settings))
    const waiting: (() => void)[] = []
    const host = {
      runtime,
      layer: open.store,
      assertMayWrite: () => assertMayWrite(name, policy, this.#host.partition()),
      catchUp: () => this.#catchUp(name, waiting),
      compare: (member: string) => this.#compare(open, member),
      close: () => this.#close(name, storage),
    }
    const store = new ReplicatedStore(host, name, signal)
    this.#entries.set(name, { open, store, waiting })
    void this.#catchUp(name, waiting) // so that later peers know whether this replica has caught up
    return store
  }

  async #close(name: string, storage: ClosableStorage): Promise<void> {
    this.#runtime.run(() => this.#layer.close(name))
    this.#entries.delete(name)
    try {
      await storage.close?.()
    } finally {
      this.#reservedNames.delete(name)
    }
  }

  async #catchUp(name: string, waiting: (() => void)[]): Promise<void> {
    await this.#host.joined()
    await new Promise<void>((resolve) => {
      waiting.push(resolve)
      this.#runtime.run(() => this.#layer.catchUp(name))
    })
  }

  async #compare({ name, store }: MultiplexedStore, member: string): Promise<StoreDifference> {
    const { env } = this.#runtime
    const [peer] = [...this.#host.names()].find((known) => known[1] === member && known[0] !== env.self) ?? []
    if (peer === undefined) throw new HearsayError('ERR_BAD_OPTION', `no other member is named "${member}"`)
    const comparing = new Promise<ReplicaDifference | undefined>((resolve) =>
      this.#runtime.run(() => store.compareWith(peer, resolve)),
    )
    const found = await comparing
    if (found !== undefined) return { ...comparisonInfo(found, this.#nameResolver()), keys: found.keys }
    const message = `member "${member}" did not respond for store "${name}": it is unreachable or does not have the store open`
    throw new HearsayError('ERR_UNAVAILABLE', message)
  }

  #nameResolver(): (peer: PeerId) => string {
    const names = this.#host.names()
    return (peer) => names.get(peer) ?? this.#runtime.book.describe(peer)
  }

  #onFailure(name: string, error: Error): void {
    this.#entries.get(name)?.store.fail(error)
    const advice = 'it accepts no more writes; fix the disk and restart the process'
    this.#host.onWarning({
      code: 'ERR_FILE',
      message: `the storage of store "${name}" failed: ${error.message}: ${advice}`,
    })
  }
}
