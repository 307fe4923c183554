import { badOption, HearsayError } from '../../base/errors.ts'
import { sha256 } from '../../base/sha256.ts'
import { encodeUtf8 } from '../../base/utf8.ts'
import type { PeerId } from '../../core/env.ts'
import type { ClosableStorage } from '../../host/host.ts'
import type { PluginContext } from '../../node/plugin.ts'
import {
  MemoryStorage,
  type MultiplexedStore,
  type ReplicaDifference,
  STORE_PROTOCOL,
  StoreMultiplexer,
  type StoreReplicaSetup,
} from '../../protocols/state/index.ts'
import { partition, type PartitionApi } from '../partition/index.ts'
import { rendezvous } from '../rendezvous/index.ts'
import { type ValidatedStoreOptions, validateStoreOptions } from './validate-options.ts'
import { ReplicatedStore } from './replicated-store.ts'
import type { OpenStoreOptions, StoreDifference, StoreInfo } from './store-api.ts'
import { StoreHealing } from './store-healing.ts'
import { comparisonInfo, storeInfo } from './store-info.ts'
import { rejectedWarning, resyncedWarning } from './store-warnings.ts'
import { AsyncStorageAdapter } from './async-storage-adapter.ts'
import { allowsWrites, assertMayWrite } from './write-policy.ts'

/** An open store and its public handle. */
interface RegistryEntry {
  readonly open: MultiplexedStore
  readonly store: ReplicatedStore
  /** Callbacks to run when the store has caught up. */
  readonly waiting: (() => void)[]
}

/** Opens, tracks and closes the stores of one node. */
export class StoreRegistry {
  readonly #context: PluginContext
  readonly #layer: StoreMultiplexer
  readonly #detector: PartitionApi
  readonly #entries = new Map<string, RegistryEntry>()
  /** Names of the stores that are open, opening or closing. */
  readonly #reservedNames = new Set<string>()
  readonly #nameOf = (peer: PeerId): string =>
    this.#context.membership.nameOf(peer) ?? this.#context.membership.addressOf(peer)

  constructor(context: PluginContext) {
    this.#context = context
    this.#detector = context.use(partition())
    const discovery = context.use(rendezvous())
    const stores = context.mount(
      STORE_PROTOCOL,
      (env, members) => new StoreMultiplexer(env, { rendezvous: discovery.layer, members }),
      { listensTo: [discovery] },
    )
    this.#layer = stores.layer
    stores.on('store-ready', ({ store }) => {
      for (const resolve of this.#entries.get(store)?.waiting.splice(0) ?? []) resolve()
    })
    stores.on('store-rejected', (event) => context.warn(rejectedWarning(event.store, event, context.membership)))
    stores.on('store-resynced', (event) => context.warn(resyncedWarning(event.store, event)))
    const openStores = (): MultiplexedStore[] => [...this.#entries.values()].map(({ open }) => open)
    this.#detector.partition?.healWith(new StoreHealing(context, this.#layer, openStores))
    context.keyring?.onChange(() => this.#rotateSecrets())
  }

  /** Implements `node.store`. */
  async open(name: string, options: OpenStoreOptions): Promise<ReplicatedStore> {
    this.#context.assertOpen()
    const checked = validateStoreOptions(name, options, this.#detector.partition)
    if (this.#reservedNames.has(name))
      throw new HearsayError('ERR_BUSY', `store "${name}" is already open on this node: reuse that handle`)
    this.#reservedNames.add(name)
    try {
      const { durable = new MemoryStorage() } = options
      const onFailure = (error: Error): void => this.#onFailure(name, error)
      const storage = typeof durable === 'string' ? await this.#context.host.openStorage(durable, onFailure) : durable
      return await this.#begin(name, checked, storage)
    } catch (error) {
      this.#reservedNames.delete(name)
      throw error
    }
  }

  /** Returns the status of every open store. */
  info(): StoreInfo[] {
    return [...this.#entries.values()].map(({ open, store }) => ({
      ...storeInfo(open, this.#nameOf),
      mayWrite: store.mayWrite,
    }))
  }

  /** Derives new reconciliation secrets after the cluster's keyring has changed. */
  #rotateSecrets(): void {
    this.#context.run(() => {
      for (const [name, { open }] of this.#entries) open.store.rotateSecrets(storeSecrets(this.#context, name))
    })
  }

  /** Closes all stores. Resolves when all writes are durable. */
  async close(): Promise<void> {
    await Promise.all([...this.#entries.values()].map(({ store }) => store.close()))
  }

  /** Checks again that the node is open and the signal not aborted, because opening the storage is asynchronous. */
  async #begin(name: string, checked: ValidatedStoreOptions, storage: ClosableStorage): Promise<ReplicatedStore> {
    try {
      this.#context.assertOpen()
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
    const context = this.#context
    const wallMs = (): number => context.host.wallClock()
    const secrets = storeSecrets(this.#context, name)
    const setup = { storage: new AsyncStorageAdapter(storage, context), wallMs, conflicts, priorities, ...secrets }
    const open = context.run(() => this.#layer.open(name, setup, settings))
    const waiting: (() => void)[] = []
    const host = {
      context,
      layer: open.store,
      assertMayWrite: () => assertMayWrite(name, policy, this.#detector.partition),
      policyAllowsWrites: () => allowsWrites(policy, this.#detector.partition),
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
    this.#context.run(() => this.#layer.close(name))
    this.#entries.delete(name)
    try {
      await storage.close?.()
    } finally {
      this.#reservedNames.delete(name)
    }
  }

  async #catchUp(name: string, waiting: (() => void)[]): Promise<void> {
    await this.#context.node.ready
    await new Promise<void>((resolve) => {
      waiting.push(resolve)
      this.#context.run(() => this.#layer.catchUp(name))
    })
  }

  async #compare({ name, store }: MultiplexedStore, member: string): Promise<StoreDifference> {
    const { membership } = this.#context
    const peer = membership.peerOf(member)
    if (peer === undefined || peer === membership.self) throw badOption(`no other member is named "${member}"`)
    const comparing = new Promise<ReplicaDifference | undefined>((resolve) =>
      this.#context.run(() => store.compareWith(peer, resolve)),
    )
    const found = await comparing
    if (found !== undefined) return { ...comparisonInfo(found, this.#nameOf), keys: found.keys }
    const message = `member "${member}" did not respond for store "${name}": it is unreachable or does not have the store open`
    throw new HearsayError('ERR_UNAVAILABLE', message)
  }

  #onFailure(name: string, error: Error): void {
    this.#entries.get(name)?.store.fail(error)
    const advice = 'it accepts no more writes; fix the disk and restart the process'
    this.#context.warn({
      code: 'ERR_FILE',
      message: `the storage of store "${name}" failed: ${error.message}: ${advice}`,
    })
  }
}

const SECRET_BYTES = 16

/** The secrets that key a store's reconciliation hashes. */
type StoreSecrets = Pick<StoreReplicaSetup, 'secret' | 'otherSecrets'>

/**
 * Derives one reconciliation secret from each cluster key, because nodes may have different primary keys during a key
 * rotation. Without a keyring, the value is derived from the cluster label and is not secret.
 */
function storeSecrets({ keyring, settings }: PluginContext, name: string): StoreSecrets {
  const purpose = `store ${name}`
  const secrets = keyring?.secretsFor(purpose) ?? [sha256(encodeUtf8(`${settings.label ?? ''}/${purpose}`))]
  const [secret, ...otherSecrets] = secrets.map((bytes) => bytes.subarray(0, SECRET_BYTES))
  return { secret: secret as Uint8Array, otherSecrets }
}
