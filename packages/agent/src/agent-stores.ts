import { tmpdir } from 'node:os'
import {
  type Codec,
  type Finding,
  HearsayError,
  type HearsayNode,
  type NodeWarning,
  type OpenStoreOptions,
  type ReplicatedStore,
  type StoreInfo,
} from 'hearsay'
import { didYouMean, isVisitor } from 'hearsay-common'
import { resolveCodec } from 'hearsay/plugin-api'
import type { StoreApi } from 'hearsay/plugins'
import { assertMayWrite, surveyStores } from './diagnosis/inventory.ts'
import { diskOf, sourcesOf } from './faults.ts'
import { RequestError } from './http/request-error.ts'
import {
  hasLastingFolder,
  labelStoreFolder,
  listStoreFolders,
  markStoreFolder,
  removeStoreFolder,
  storeFolder,
} from './store-folders.ts'
import { invitationsOf } from './store-invitations.ts'

/** Options for a store that the agent opens. The store is persistent if the agent has a `dataDir`. */
export type AgentStoreOptions = Omit<OpenStoreOptions, 'durable' | 'signal'>

/**
 * The maximum number of open stores. Any request can open a store, so typos or abuse could otherwise exhaust memory.
 */
const MAX_STORES = 64
/**
 * How long a request waits for a newly opened store's first sync, in milliseconds. The wait is limited because the
 * store's peers may be down.
 */
const FIRST_SYNC_TIMEOUT_MS = 5000
const DEFAULT_STORE = 'default'
/**
 * The codec of the agent's stores. It passes bytes through unchanged. It is an unnamed object because peers compare
 * codec names: the name `'bytes'` would make a peer with another codec report a mismatch.
 */
const ANY_CODEC = resolveCodec('bytes') as Codec<Uint8Array>

/**
 * An open store and a promise for the store's first sync. The promise resolves to true on success, and to false on
 * timeout.
 */
interface OpenedStore {
  readonly store: ReplicatedStore
  readonly synced: Promise<boolean>
}

/** A store that is open or being opened. */
interface Slot {
  readonly opening: Promise<OpenedStore>
  /** Whether the store is temporary. A temporary store is removed once it is empty and no request is using it. */
  isProvisional: boolean
  users: number
}

/**
 * Manages the agent's stores. A store is defined in the configuration, found in the data directory, or requested by a
 * client.
 */
export class AgentStores {
  readonly #node: HearsayNode & StoreApi
  readonly #dataDir: string | undefined
  readonly #settings: ReadonlyMap<string, AgentStoreOptions>
  readonly #opened = new Map<string, Slot>()
  readonly #removing = new Map<string, Promise<void>>()
  /** The findings about stores that could not be opened at start-up, by name. */
  readonly #damaged = new Map<string, Finding>()
  readonly #synced = new WeakSet<ReplicatedStore>()

  /** @param dataDir - The directory for persistent stores, or undefined to keep them in memory. */
  constructor(
    node: HearsayNode & StoreApi,
    dataDir: string | undefined,
    stores: Readonly<Record<string, AgentStoreOptions>>,
  ) {
    this.#node = node
    this.#dataDir = dataDir
    this.#settings = new Map(Object.entries(stores))
    sourcesOf(node).push(() => [...this.#damaged.values()])
    invitationsOf(node).onOffer = (name) => this.use(name, (store) => store.ready())
  }

  /** Finds the stores that no other agent has, and registers them for handover when this agent leaves. */
  offerAll(): void {
    if (isVisitor(this.#node.name)) return
    for (const [name, { isProvisional }] of this.#opened) if (!isProvisional) invitationsOf(this.#node).offer(name)
  }

  /**
   * The name of the default store. If exactly one store is configured, this is that store's name. Otherwise, it is
   * "default".
   */
  get defaultName(): string {
    const [only, ...others] = this.#settings.keys()
    return only === undefined || others.length > 0 ? DEFAULT_STORE : only
  }

  /** The folder for the temporary copy of an uploaded backup. */
  get uploadFolder(): string {
    return this.#dataDir ?? tmpdir()
  }

  /**
   * Opens the configured stores and the stores in the data directory, so that they stay in sync with other agents.
   * @throws {HearsayError} The errors of `node.store()`.
   */
  async openAtStartup(warn: (warning: NodeWarning) => void): Promise<void> {
    const saved = this.#dataDir === undefined ? [] : await listStoreFolders(this.#dataDir)
    const open = async (name: string): Promise<void> => {
      const slot = this.#opened.get(name) ?? this.#open(name)
      slot.users++
      await this.#release(slot, (await slot.opening).store)
    }
    const attempt = (name: string): Promise<void> =>
      diskOf(this.#node).attempt(`store "${name}"`, storeFolder(this.#dataDir ?? '', name), () => open(name))
    const names = [...new Set([...this.#settings.keys(), ...saved])]
    await Promise.all(names.map((name) => attempt(name).catch((error: unknown) => this.#reportDamage(name, error))))
    for (const { code, message } of this.#damaged.values()) warn({ code, message })
  }

  /**
   * Records a damaged store as a finding instead of throwing, because one store must not take DNS and the other stores
   * down. Each later request for the store tries to open it again.
   */
  #reportDamage(name: string, error: unknown): void {
    if (!(error instanceof HearsayError) || error.code !== 'ERR_CORRUPT') throw error
    const advice = `Restore its folder or move it out of the data directory, and then run "hearsay store ls --store ${name}" to open it`
    this.#damaged.set(name, { code: error.code, message: `store "${name}" is unavailable: ${error.message}`, advice })
  }

  /**
   * Returns a store, opening it if necessary. Waits briefly for the store's first sync. The store stays open
   * permanently.
   * @throws {HearsayError}
   */
  get(name: string = this.defaultName): Promise<ReplicatedStore> {
    return this.#use(name, async (store, slot) => {
      await this.#keep(name, slot)
      return store
    })
  }

  /** Returns a store if it is already open, and otherwise undefined. Does not wait for a sync. */
  async peek(name: string): Promise<ReplicatedStore | undefined> {
    this.#refuseInternal(name, 404, 'ERR_NOT_FOUND')
    const opened = await this.#opened.get(name)?.opening
    return opened?.store.isClosed === false ? opened.store : undefined
  }

  /** Runs `action` on a store, and creates the store if it does not exist. @throws {HearsayError} */
  use<R>(name: string | undefined, action: (store: ReplicatedStore) => R): Promise<Awaited<R>> {
    return this.#use(name ?? this.defaultName, (store) => action(store))
  }

  /**
   * Call this before each write. It checks only in a visitor (a node that joins briefly to run a command).
   * @throws {HearsayError} `ERR_NO_QUORUM` or `ERR_UNAVAILABLE`, but only in a visitor.
   */
  assertMayWrite({ name }: ReplicatedStore): Promise<void> {
    return assertMayWrite(this.#node, name)
  }

  /**
   * Like {@link useExisting}, with one exception: if no stores are configured, the default store is created on demand.
   */
  useExistingOrDefault<R>(name: string | undefined, action: (store: ReplicatedStore) => R): Promise<Awaited<R>> {
    const isImplicit = this.#settings.size === 0 && (name ?? DEFAULT_STORE) === DEFAULT_STORE
    return isImplicit ? this.use(name, action) : this.useExisting(name, action)
  }

  /**
   * Runs `action` on a store. The store must already exist, on this agent or on another member.
   * @throws {RequestError} `ERR_NOT_FOUND` if the store does not exist; `ERR_UNAVAILABLE` if the other members
   *   could not be asked.
   */
  useExisting<R>(name: string | undefined, action: (store: ReplicatedStore) => R): Promise<Awaited<R>> {
    return this.#use(name ?? this.defaultName, (store, slot, isSynced) => {
      const hasPeers = (): boolean => (this.#infoOf(store)?.peers.length ?? 0) > 0
      if (slot.isProvisional && this.#isEmpty(store) && !hasPeers()) throw this.#notFound(store.name, isSynced)
      return action(store)
    })
  }

  /**
   * Waits for a store's first sync. Before that sync, the store might lack keys that its peers have.
   * @throws {HearsayError} The same errors as `store.ready()`.
   */
  async synced(store: ReplicatedStore, timeoutMs = 1000): Promise<void> {
    if (!this.#synced.has(store)) await store.ready({ timeoutMs })
    this.#synced.add(store)
  }

  async #use<R>(
    name: string,
    action: (store: ReplicatedStore, slot: Slot, isSynced: boolean) => R,
  ): Promise<Awaited<R>> {
    const slot = await this.#acquire(name)
    const { store, synced } = await slot.opening
    try {
      return await action(store, slot, (await synced) || store.syncedAt !== undefined)
    } finally {
      await this.#release(slot, store)
    }
  }

  async #acquire(name: string): Promise<Slot> {
    this.#refuseInternal(name, 409, 'ERR_BUSY')
    const existing = this.#opened.get(name)
    const isClosed = (await existing?.opening)?.store.isClosed === true
    if (isClosed && this.#opened.get(name) === existing) this.#opened.delete(name)
    if (!this.#opened.has(name) && this.#opened.size >= MAX_STORES)
      throw new HearsayError(
        'ERR_STORE_FULL',
        `cannot open store "${name}": the limit of ${MAX_STORES} open stores has been reached`,
      )
    const slot = this.#opened.get(name) ?? this.#open(name)
    slot.users++
    return slot
  }

  /**
   * Ends a request's use of a store. A temporary store becomes permanent if it has records. An empty temporary store is
   * removed when its last request ends.
   */
  async #release(slot: Slot, store: ReplicatedStore): Promise<void> {
    const { name } = store
    slot.users--
    if (!slot.isProvisional || store.isClosed) return
    if (!this.#isEmpty(store)) return this.#keep(name, slot).catch(() => {}) // the mark on a store with records is ignored
    if (slot.users > 0) return
    this.#opened.delete(name)
    const removing = this.#remove(store).catch(() => {})
    this.#removing.set(name, removing)
    await removing
    this.#removing.delete(name)
  }

  /**
   * Closes and deletes a store. Once closed, the store acknowledges no records, so peers do not count this agent as a
   * replica.
   */
  async #remove(store: ReplicatedStore): Promise<void> {
    await store.close({ signal: AbortSignal.abort() })
    if (this.#dataDir !== undefined) await removeStoreFolder(this.#dataDir, store.name)
  }

  async #keep(name: string, slot: Slot): Promise<void> {
    if (!slot.isProvisional) return
    slot.isProvisional = false
    if (this.#dataDir !== undefined) await markStoreFolder(this.#dataDir, name, false)
  }

  /**
   * Throws if `name` is an internal store, such as the store of the catalog or of a plugin. An internal store is
   * private to the code that opened it.
   */
  #refuseInternal(name: string, status: number, code: 'ERR_BUSY' | 'ERR_NOT_FOUND'): void {
    if (this.#opened.has(name) || this.#removing.has(name) || this.#infoOf({ name }) === undefined) return
    throw new RequestError(
      status,
      code,
      `the store "${name}" is internal to this agent's process, so the API cannot read or change its keys`,
    )
  }

  #infoOf({ name }: { readonly name: string }): StoreInfo | undefined {
    return this.#node.stores().find((info) => info.name === name)
  }

  #isEmpty(store: ReplicatedStore): boolean {
    const info = this.#infoOf(store)
    if (info === undefined || info.size + info.tombstones + info.quarantined > 0) return false
    return store.entries().next().done === true // the counts may be wrong while a damaged folder is being indexed
  }

  #notFound(name: string, isSynced: boolean): RequestError {
    const known = [...this.#opened].flatMap(([other, { isProvisional }]) => (isProvisional ? [] : other))
    const hint = didYouMean(name, known)
    if (isSynced) return new RequestError(404, 'ERR_NOT_FOUND', `store "${name}" not found on any member${hint}`)
    const problem = 'the agent has not joined its cluster, or some members did not respond'
    return new RequestError(504, 'ERR_UNAVAILABLE', `store "${name}" is not on this agent, and ${problem}${hint}`)
  }

  #open(name: string): Slot {
    const opening = this.#openStore(name).then(({ store, isProvisional }) => {
      slot.isProvisional = isProvisional
      this.#damaged.delete(name)
      const synced = this.synced(store, FIRST_SYNC_TIMEOUT_MS).then(
        () => true,
        () => false,
      )
      return { store, synced }
    })
    const slot: Slot = { opening, isProvisional: true, users: 0 }
    this.#opened.set(name, slot)
    opening.catch(() => this.#opened.delete(name))
    return slot
  }

  /** A visitor opens only the stores that members have, because its own would end with the command. */
  async #settingsOfMembers(name: string): Promise<AgentStoreOptions> {
    const { stores, silent } = await surveyStores(this.#node, name)
    const found = stores.find((store) => store.name === name)
    if (found !== undefined) return found.settings
    if (silent.length > 0) throw this.#notFound(name, false)
    const advice = 'list the stores with "hearsay stores", and choose one with --store'
    throw new RequestError(404, 'ERR_NOT_FOUND', `store "${name}" not found on any member: ${advice}`)
  }

  /** Opens a store, and reports whether it is temporary (`isProvisional`). */
  async #openStore(name: string): Promise<{ readonly store: ReplicatedStore; readonly isProvisional: boolean }> {
    await this.#removing.get(name)
    const dataDir = this.#dataDir
    const settings = isVisitor(this.#node.name) ? await this.#settingsOfMembers(name) : this.#settings.get(name)
    if (dataDir === undefined)
      return {
        store: await this.#node.store(name, { codec: ANY_CODEC, ...settings }),
        isProvisional: settings === undefined,
      }
    const isProvisional = settings === undefined && !(await hasLastingFolder(dataDir, name))
    const store = await this.#node.store(name, { codec: ANY_CODEC, ...settings, durable: storeFolder(dataDir, name) })
    try {
      await labelStoreFolder(dataDir, name)
      await markStoreFolder(dataDir, name, isProvisional)
    } catch (error) {
      await store.close()
      throw error
    }
    return { store, isProvisional }
  }
}
