import { join, resolve } from 'node:path'
import { toHex } from '../../hearsay/src/base/hex.ts'
import { sha256 } from '../../hearsay/src/base/sha256.ts'
import { encodeUtf8 } from '../../hearsay/src/base/utf8.ts'
import { HearsayError } from '../../hearsay/src/node/errors.ts'
import type { HearsayNode } from '../../hearsay/src/node/hearsay-node.ts'
import { fileError } from '../../hearsay/src/node/payloads/file-error.ts'
import { makeFolder } from '../../hearsay/src/node/stores/lmdb-file.ts'
import type { ReplicatedStore } from '../../hearsay/src/node/stores/replicated-store.ts'
import type { OpenStoreOptions } from '../../hearsay/src/node/stores/store-api.ts'

/** How an agent opens a store. Whether it outlives the process follows from the agent's data directory. */
export type AgentStoreOptions = Omit<OpenStoreOptions, 'durable' | 'signal'>

/** Whoever asks for a store opens it: by mistake, or to fill the memory. Our choice. */
const MAX_STORES = 64
/** How long the first answers of a store wait until others have been heard, ms. They may be away. */
const HEARING_MS = 5000
/** What a store is called of which nobody says the name. */
const USUAL = 'default'

/** A store, and when it has heard others for the first time. */
interface Opened {
  readonly store: ReplicatedStore
  readonly heard: Promise<void>
}

/** The stores of an agent: those that it begins with, and those that are asked for later. */
export class AgentStores {
  readonly #node: HearsayNode
  readonly #dataDir: string | undefined
  readonly #settings: ReadonlyMap<string, AgentStoreOptions>
  readonly #opened = new Map<string, Promise<Opened>>()

  /** @param dataDir where they are kept; undefined for memory */
  constructor(node: HearsayNode, dataDir: string | undefined, stores: Readonly<Record<string, AgentStoreOptions>>) {
    this.#node = node
    this.#dataDir = dataDir
    this.#settings = new Map(Object.entries(stores))
  }

  /** The only one that is open, else "default". */
  get usual(): string {
    const [only, ...others] = this.#opened.keys()
    return only === undefined || others.length > 0 ? USUAL : only
  }

  /** Opens those that have settings. @throws HearsayError as `node.store` */
  async begin(): Promise<void> {
    await Promise.all([...this.#settings.keys()].map((name) => this.#open(name)))
  }

  /** A store that has heard others if that was possible. If it is not open it is opened. @throws HearsayError */
  async get(name: string = this.usual): Promise<ReplicatedStore> {
    const known = this.#opened.get(name)
    const isClosed = (await known)?.store.isClosed === true
    if (isClosed && this.#opened.get(name) === known) this.#opened.delete(name)
    const { store, heard } = await (this.#opened.get(name) ?? this.#open(name))
    await heard
    return store
  }

  #open(name: string): Promise<Opened> {
    if (this.#opened.size >= MAX_STORES)
      throw new HearsayError('ERR_STORE_FULL', `${MAX_STORES} stores are open: there is no room for "${name}"`)
    const durable = this.#dataDir === undefined ? {} : { durable: join(this.#dataDir, folderOf(name)) }
    const opening = this.#node
      .store(name, { ...this.#settings.get(name), ...durable })
      .then((store) => ({ store, heard: hearOthers(store) }))
    this.#opened.set(name, opening)
    opening.catch(() => this.#opened.delete(name))
    return opening
  }
}

async function hearOthers(store: ReplicatedStore): Promise<void> {
  await store.ready({ signal: AbortSignal.timeout(HEARING_MS) }).catch(() => {}) // then it answers with what it has
}

/** Makes the data directory if it is not there, but not its parent. @throws HearsayError */
export async function makeDataDir(path: string): Promise<void> {
  await makeFolder(resolve(path)).catch((error: unknown) => {
    throw fileError(error, path)
  })
}

/** Names that any file system takes, and tells apart, stay as they are. */
function folderOf(store: string): string {
  return /^[a-z0-9_-][a-z0-9._-]{0,99}$/.test(store) ? store : `~${toHex(sha256(encodeUtf8(store)))}`
}
