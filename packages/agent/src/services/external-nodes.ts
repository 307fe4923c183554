import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { copyFile, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { HearsayError, type NodeWarning, type ReplicatedStore } from 'hearsay'
import { errorMessage } from 'hearsay-common'
import { isDiskFailure } from 'hearsay-common/io'
import {
  catalogHooks,
  checkFolder,
  type ExternalNode,
  type HealthCheck,
  type NodeDescription,
} from 'hearsay/unstable/admin'
import { findTokenDirectory } from '../access/token-files.ts'
import { diskOf } from '../faults.ts'
import type { AgentNode, AgentOptions } from '../options.ts'
import { invitationsOf } from '../store-invitations.ts'
import type { LocalService } from './api.ts'

/** A check of an external node, or of one of its services. */
export type ExternalCheck = HealthCheck & { readonly serviceId: string }

/**
 * An external node, split into its description, its services and its checks. Each service and check is a separate store
 * record, so agents can change them concurrently.
 */
export interface ExternalParts {
  node: Omit<NodeDescription, 'checks'> | undefined
  readonly services: Map<string, LocalService>
  readonly checks: Map<string, ExternalCheck>
}

const STORE = 'hearsay.external-nodes'
const RECORDS_FILE = 'records.mdb'
const SYNC_TIMEOUT_MS = 5000
/** The interval between warnings while the agent is waiting for the external nodes to load. */
const LOAD_TIMEOUT_MS = 10_000
const RETRY_MS = 2000
const PEER_TIMEOUT_MS = 2000

/**
 * Manages external nodes, which clients register through `/v1/catalog/register`. A replicated store holds these nodes,
 * and every agent copies them to its own catalog. The store is not opened until some agent needs it.
 */
export class ExternalNodes {
  readonly #node: AgentNode
  readonly #folder: string | undefined
  readonly #tokenDir: string | undefined
  readonly #warn: (warning: NodeWarning) => void
  readonly #stale = new Set<string>()
  #opening: Promise<ReplicatedStore<unknown>> | undefined
  /** Why the store is not in the agent's data directory. */
  #diskError: unknown
  /** Whether there are saved nodes that could not be read. */
  #isUnread = false

  constructor(node: AgentNode, { dataDir, tokenDir }: AgentOptions, warn: (warning: NodeWarning) => void) {
    this.#node = node
    this.#folder = dataDir && join(dataDir, '.external-nodes')
    this.#tokenDir = tokenDir
    this.#warn = warn
    catalogHooks(node.catalog).loadLocalNodes((isInUse) =>
      isInUse ? this.#load() : this.#openSaved()?.then(() => (this.#isUnread ? this.#load() : undefined)),
    )
    invitationsOf(node).accept(STORE, () =>
      this.#open().catch((error: unknown) => {
        this.#report('open their store', error)
        throw error
      }),
    )
  }

  /** Loads the saved external nodes from the data directory, and adds them to the catalog. */
  async start(): Promise<void> {
    await this.#openSaved()
  }

  #openSaved(): Promise<unknown> | undefined {
    return this.#folder !== undefined && existsSync(this.#folder) ? this.#open() : this.#opening
  }

  /**
   * Changes an external node. Resolves once the change is durable on this agent and on a second agent. If no second
   * agent confirms in time, resolves anyway.
   * @throws {HearsayError} `ERR_NOT_CAUGHT_UP`, and the errors of `catalog.registerNode()` and `store.batch()`.
   */
  async update(name: string, edit: (parts: ExternalParts) => void): Promise<void> {
    const store = await this.#open()
    if (this.#diskError !== undefined) throw this.#diskError
    await store.ready({ signal: AbortSignal.timeout(SYNC_TIMEOUT_MS) }).catch(() => {
      throw new HearsayError('ERR_NOT_CAUGHT_UP', 'this agent has not yet received the external nodes: try again')
    })
    if (planWrites(store, name, edit).writes.length === 0) return // without making other agents open the store
    const invitations = invitationsOf(this.#node)
    const hasPeer = invitations.peers(STORE).length > 0 || (await invitations.invite(STORE))
    const { parts, writes } = planWrites(store, name, edit)
    this.#list(name, parts) // validates
    try {
      if (writes.length > 0) await store.batch(writes, { replicas: hasPeer ? 2 : 1, timeoutMs: PEER_TIMEOUT_MS })
    } catch (error) {
      if ((error as HearsayError).code === 'ERR_TIMEOUT') return this.#report(`copy "${name}" to a peer yet`, error)
      this.#refresh(store, name)
      throw error
    }
  }

  /**
   * Yields each external node with its name. Nodes are read lazily, one at a time. @throws {HearsayError} The errors of
   * `store.ready()`.
   */
  async *all(): AsyncGenerator<[string, ExternalParts]> {
    const store = await this.#opening
    if (store === undefined) return
    await store.ready({ timeoutMs: SYNC_TIMEOUT_MS })
    for (const name of namesIn(store)) {
      const parts = readParts(store, name)
      if (parts.node !== undefined) yield [name, parts]
    }
  }

  async #load(): Promise<void> {
    while (!this.#node.isClosed) {
      try {
        const store = await this.#open()
        if (this.#isUnread && invitationsOf(this.#node).peers(STORE).length === 0) throw this.#diskError
        await store.ready({ timeoutMs: LOAD_TIMEOUT_MS })
        return this.#refreshAll(store) // the watch may not have delivered them yet
      } catch (error) {
        this.#report('receive them at startup, so this agent does not answer from its catalog yet', error)
        if ((error as HearsayError).code !== 'ERR_TIMEOUT') await sleep(RETRY_MS, undefined, { ref: false })
      }
    }
  }

  #open(previous?: ReplicatedStore<unknown>): Promise<ReplicatedStore<unknown>> {
    this.#opening ??= this.#openStore(previous).then(
      async (store) => {
        if (previous !== undefined) await store.ready({ timeoutMs: SYNC_TIMEOUT_MS }).catch(() => {}) // the folder is stale
        this.#refreshAll(store)
        void this.#follow(store).catch((error: unknown) => this.#report('follow their store', error))
        return store
      },
      (error: unknown) => {
        this.#opening = undefined
        throw error
      },
    )
    return this.#opening
  }

  /** While the disk fails, keeps the store elsewhere, because the catalog cannot answer without the external nodes. */
  async #openStore(previous: ReplicatedStore<unknown> | undefined): Promise<ReplicatedStore<unknown>> {
    const folder = this.#folder
    if (previous !== undefined) await previous.close({ signal: AbortSignal.abort() })
    this.#diskError = undefined
    this.#isUnread = false
    return this.#node.store(STORE, { codec: 'json', durable: folder }).catch(async (error: unknown) => {
      if (folder === undefined || !isDiskFailure(error)) throw error
      const substitute = await this.#openCopy(join(folder, RECORDS_FILE))
      this.#diskError = error
      diskOf(this.#node).report('the external nodes', folder, error, async () => {
        await checkFolder(folder, 'replicated')
        this.#opening = undefined
        await this.#open(substitute)
      })
      return substitute
    })
  }

  /** Opens a temporary copy of the saved store. If there can be none, opens an empty store in memory. */
  async #openCopy(file: string): Promise<ReplicatedStore<unknown>> {
    for (const parent of existsSync(file) ? [await findTokenDirectory(this.#tokenDir), tmpdir()] : []) {
      const durable = parent && (await mkdtemp(join(parent, 'hearsay-')).catch(() => undefined))
      if (durable === undefined) continue
      try {
        await copyFile(file, join(durable, RECORDS_FILE))
        return await this.#node.store(STORE, { codec: 'json', durable })
      } catch (error) {
        this.#report(`copy their store to ${parent}`, error)
      } finally {
        await rm(durable, { recursive: true }).catch(() => {}) // the open file stays usable
      }
    }
    this.#isUnread = existsSync(file)
    return this.#node.store(STORE, { codec: 'json' })
  }

  async #follow(store: ReplicatedStore<unknown>): Promise<void> {
    for await (const { key } of store.watch()) {
      if (this.#stale.size === 0) void nextTurn().then(() => this.#refreshStale(store))
      this.#stale.add(nameOf(key))
    }
  }

  #refreshAll(store: ReplicatedStore<unknown>): void {
    for (const name of namesIn(store)) this.#refresh(store, name)
  }

  #refreshStale(store: ReplicatedStore<unknown>): void {
    for (const name of this.#stale) if (!store.isClosed) this.#refresh(store, name)
    this.#stale.clear()
  }

  #refresh(store: ReplicatedStore<unknown>, name: string): void {
    try {
      this.#list(name, readParts(store, name))
    } catch (error) {
      this.#report(`list "${name}"`, error)
    }
    invitationsOf(this.#node).spread(STORE)
  }

  #list(name: string, parts: ExternalParts): void {
    const external = toExternalNode(parts)
    if (external === undefined) this.#node.catalog.deregisterNode(name)
    else this.#node.catalog.registerNode(external, { gossip: false })
  }

  #report(action: string, error: unknown): void {
    const { code = 'ERR_INTERNAL' } = error as Partial<NodeWarning>
    if (code !== 'ERR_CLOSED')
      this.#warn({ code, message: `external nodes: could not ${action}: ${errorMessage(error)}` })
  }
}

/** Converts an external node to its catalog form. Returns undefined if the node has been removed. */
export function toExternalNode({ node, services, checks }: ExternalParts): ExternalNode | undefined {
  const checksOf = (id: string): HealthCheck[] =>
    [...checks.values()].flatMap(({ serviceId, ...check }) => (serviceId === id ? check : []))
  const listed = [...services.values()].map((service) => ({ ...service, checks: checksOf(service.id) }))
  return node && { ...node, checks: checksOf(''), services: listed }
}

function prefixOf(name: string): string {
  return `${name}\n`
}

/** Returns the store key for `id`. The id is hashed if the key would exceed 512 bytes. */
function keyOf(prefix: string, id: string): string {
  return prefix + (Buffer.byteLength(prefix + id) <= 512 ? id : createHash('sha256').update(id).digest('hex'))
}

function namesIn(store: ReplicatedStore<unknown>): Set<string> {
  return new Set([...store.entries()].map(([key]) => nameOf(key)))
}

function nameOf(key: string): string {
  return key.slice(0, key.indexOf('\n'))
}

/** Reads an external node with its services and checks. Skips records left behind by a removed node or service. */
function readParts(store: ReplicatedStore<unknown>, name: string): ExternalParts {
  const prefix = prefixOf(name)
  const node = store.get(`${prefix}node`)?.value as ExternalParts['node']
  const read = <T extends { id: string }>(kind: string): [string, T][] =>
    node === undefined ? [] : [...store.entries(prefix + kind)].map(([, { value }]) => [(value as T).id, value as T])
  const services = new Map(read<LocalService>('service/'))
  const checks = read<ExternalCheck>('check/').filter(
    ([, { serviceId }]) => serviceId === '' || services.has(serviceId),
  )
  return { node, services, checks: new Map(checks) }
}

function planWrites(
  store: ReplicatedStore<unknown>,
  name: string,
  edit: (parts: ExternalParts) => void,
): { parts: ExternalParts; writes: { key: string; value: unknown }[] } {
  const before = new Map([...store.entries(prefixOf(name))].map(([key, { text }]) => [key, text]))
  const parts = readParts(store, name)
  edit(parts)
  const after = toRecords(name, parts)
  const writes = [...new Set([...before.keys(), ...after.keys()])].map((key) => ({ key, value: after.get(key) }))
  return { parts, writes: writes.filter(({ key, value }) => JSON.stringify(value) !== before.get(key)) }
}

function toRecords(name: string, { node, services, checks }: ExternalParts): Map<string, unknown> {
  const records = new Map<string, unknown>()
  if (node === undefined) return records
  for (const [id, service] of services) records.set(keyOf(`${prefixOf(name)}service/`, id), service)
  for (const [id, check] of checks)
    if (check.serviceId === '' || services.has(check.serviceId))
      records.set(keyOf(`${prefixOf(name)}check/`, id), check)
  return records.set(`${prefixOf(name)}node`, node)
}
