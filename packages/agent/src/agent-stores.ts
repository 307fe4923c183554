import { tmpdir } from 'node:os'
import { resolve } from 'node:path'
import { HearsayError, type HearsayNode, type OpenStoreOptions, type ReplicatedStore } from 'hearsay'
import { createFolder, fileError } from 'hearsay/internal'
import { labelStoreFolder, listStoreFolders, storeFolder } from './store-folders.ts'

/** Options for a store that the agent opens. The store is persistent if the agent has a `dataDir`. */
export type AgentStoreOptions = Omit<OpenStoreOptions, 'durable' | 'signal'>

/** Any request can open a store, so this limit keeps typos or abuse from exhausting memory. */
const MAX_STORES = 64
/** How long requests to a newly opened store wait for its first sync, in milliseconds. Its peers may be down. */
const FIRST_SYNC_TIMEOUT_MS = 5000
const DEFAULT_STORE = 'default'

/** An open store, and a promise that resolves after its first sync or after the timeout. */
interface OpenedStore {
  readonly store: ReplicatedStore
  readonly synced: Promise<void>
}

/** The stores of an agent: those in its configuration or its data directory, and those opened on demand. */
export class AgentStores {
  readonly #node: HearsayNode
  readonly #dataDir: string | undefined
  readonly #settings: ReadonlyMap<string, AgentStoreOptions>
  readonly #opened = new Map<string, Promise<OpenedStore>>()

  /** @param dataDir - The directory for persistent stores, or undefined to keep them in memory. */
  constructor(node: HearsayNode, dataDir: string | undefined, stores: Readonly<Record<string, AgentStoreOptions>>) {
    this.#node = node
    this.#dataDir = dataDir
    this.#settings = new Map(Object.entries(stores))
  }

  /** The store used by requests that name none: the only configured store if there is exactly one, otherwise "default". */
  get defaultName(): string {
    const [only, ...others] = this.#settings.keys()
    return only === undefined || others.length > 0 ? DEFAULT_STORE : only
  }

  /** The folder for the temporary copy of an uploaded backup. */
  get uploadFolder(): string {
    return this.#dataDir ?? tmpdir()
  }

  /**
   * Opens the configured stores, and those in the data directory, which would otherwise fall behind unnoticed.
   * @throws {HearsayError} The errors of `node.store()`.
   */
  async openAtStartup(): Promise<void> {
    const saved = this.#dataDir === undefined ? [] : await listStoreFolders(this.#dataDir)
    await Promise.all([...new Set([...this.#settings.keys(), ...saved])].map((name) => this.#open(name)))
  }

  /** Returns whether a store has been opened. */
  has(name: string): boolean {
    return this.#opened.has(name)
  }

  /** Returns a store, opening it if necessary, after waiting briefly for its first sync. @throws {HearsayError} */
  async get(name: string = this.defaultName): Promise<ReplicatedStore> {
    const existing = this.#opened.get(name)
    const isClosed = (await existing)?.store.isClosed === true
    if (isClosed && this.#opened.get(name) === existing) this.#opened.delete(name)
    if (!this.#opened.has(name) && this.#opened.size >= MAX_STORES)
      throw new HearsayError(
        'ERR_STORE_FULL',
        `cannot open store "${name}": the limit of ${MAX_STORES} open stores has been reached`,
      )
    const { store, synced } = await (this.#opened.get(name) ?? this.#open(name))
    await synced
    return store
  }

  #open(name: string): Promise<OpenedStore> {
    const opening = this.#openStore(name).then((store) => ({ store, synced: waitForFirstSync(store) }))
    this.#opened.set(name, opening)
    opening.catch(() => this.#opened.delete(name))
    return opening
  }

  async #openStore(name: string): Promise<ReplicatedStore> {
    const dataDir = this.#dataDir
    const durable = dataDir === undefined ? undefined : storeFolder(dataDir, name)
    const store = await this.#node.store(name, { ...this.#settings.get(name), durable })
    try {
      if (dataDir !== undefined) await labelStoreFolder(dataDir, name)
    } catch (error) {
      await store.close()
      throw error
    }
    return store
  }
}

async function waitForFirstSync(store: ReplicatedStore): Promise<void> {
  await store.ready({ signal: AbortSignal.timeout(FIRST_SYNC_TIMEOUT_MS) }).catch(() => {}) // on timeout, serve the local data
}

/** Creates the data directory if it is missing. Its parent must exist. @throws {HearsayError} */
export async function createDataDir(path: string): Promise<void> {
  await createFolder(resolve(path)).catch((error: unknown) => {
    throw fileError(error, path)
  })
}
