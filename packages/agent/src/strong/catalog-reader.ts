import { HearsayError, type NodeWarning } from 'hearsay'
import { errorMessage } from 'hearsay-common'
import { Waiters } from 'hearsay-common/io'
import { NODE_CLOCK } from 'hearsay-common/node'
import {
  CatalogTable,
  decodeRecord,
  type NodeDescription,
  type StrongChange,
  toNode,
  toService,
  withSerfHealth,
} from 'hearsay/unstable/admin'
import type { CatalogView, Service, StrongStore } from 'hearsay/plugins'
import { toExternalNode } from '../services/external-nodes.ts'
import { CONFIRM_TIMEOUT_MS, KEYS, textOf } from './catalog-keys.ts'
import { decodeParts } from './external-writer.ts'

const RETRY_MS = 200
/** The placeholder owner of all external nodes. Clients register such nodes through `/v1/catalog/register`. */
const EXTERNAL = ''

/** One owner's registration of a node and its services. The owner is an agent or {@link EXTERNAL}. */
interface Claim {
  node: NodeDescription | undefined
  readonly services: Map<string, Service>
}

/**
 * A local copy of the strong store's catalog. The first consistent read starts a watch, which keeps the copy up to
 * date.
 */
export class CatalogReader {
  readonly #store: StrongStore
  readonly #warn: (warning: NodeWarning) => void
  readonly #table: CatalogTable
  readonly #waiters = new Waiters(NODE_CLOCK)
  readonly #stop = new AbortController()
  /** The claims, by node name and then by owner. */
  readonly #claims = new Map<string, Map<string, Claim>>()
  readonly #alive = new Set<string>()
  #revision = 0
  #hasVersion = false
  #isFollowing = false
  #problem: unknown = 'its changes are late'

  constructor(store: StrongStore, datacenter: string, warn: (warning: NodeWarning) => void) {
    this.#store = store
    this.#warn = warn
    this.#table = new CatalogTable(datacenter, Date.now)
  }

  /**
   * Waits until the local copy of the catalog includes every change that was acknowledged before this call. Returns
   * that copy.
   * @throws {HearsayError}
   */
  async current(signal: AbortSignal): Promise<CatalogView> {
    if (!this.#isFollowing) void this.#follow()
    const { entries, revision } = await this.#store.read({ key: KEYS.version }, { signal })
    const isCurrent = (): boolean => this.#revision >= (entries[0]?.modRevision ?? (this.#hasVersion ? revision : 1))
    if (await this.#waiters.wait(isCurrent, { signal, timeoutMs: CONFIRM_TIMEOUT_MS })) return this.#table
    throw new HearsayError('ERR_UNAVAILABLE', `cannot catch up with the strong store: ${errorMessage(this.#problem)}`)
  }

  stop(): void {
    this.#stop.abort()
    this.#waiters.close(new HearsayError('ERR_CLOSED', 'the agent has stopped'))
  }

  async #follow(): Promise<void> {
    const { signal } = this.#stop
    const range = { prefix: KEYS.all }
    this.#isFollowing = true
    while (!signal.aborted) {
      try {
        const { entries, revision } = await this.#store.read(range, { signal, timeoutMs: 30_000 })
        const stale = new Set(this.#claims.keys())
        this.#claims.clear()
        this.#alive.clear()
        this.#hasVersion = false
        this.#apply(
          entries.map((entry) => ({ key: entry.key, entry })),
          revision,
          stale,
        )
        for await (const changes of this.#store.watch(range, { afterRevision: revision, signal }))
          this.#apply(changes, changes.at(-1)?.revision ?? revision, new Set())
      } catch (error) {
        this.#problem = error
        this.#revision = 0 // the store may have been replaced by one with lower revisions
      }
      await this.#waiters.sleep(RETRY_MS).catch(() => {})
    }
  }

  #apply(changes: readonly Omit<StrongChange, 'revision'>[], revision: number, stale: Set<string>): void {
    const agents = new Set<string>()
    for (const { key, entry } of changes) {
      const text = entry && textOf(entry.value)
      if (key === KEYS.version) this.#hasVersion = entry !== undefined
      else if (key.startsWith(KEYS.agent)) {
        const agent = key.slice(KEYS.agent.length)
        agents.add(agent)
        if (text === 'alive') this.#alive.add(agent)
        else this.#alive.delete(agent)
      } else {
        try {
          this.#setEntry(key, text, stale)
        } catch (error) {
          const message = `ignored the invalid key ${JSON.stringify(key)} of the strong store: ${errorMessage(error)}`
          this.#warn({ code: 'ERR_UNDECODABLE', message })
        }
      }
    }
    if (agents.size > 0)
      for (const [name, claims] of this.#claims)
        if ([...claims.keys()].some((agent) => agents.has(agent))) stale.add(name)
    this.#table.batch(() => stale.forEach((name) => this.#list(name)))
    this.#revision = revision
    this.#waiters.notify()
  }

  #setEntry(key: string, text: string | undefined, stale: Set<string>): void {
    const isExternal = key.startsWith(KEYS.external)
    const path = isExternal ? `${EXTERNAL}\n${key.slice(KEYS.external.length)}\n` : key.slice(KEYS.entry.length)
    const [owner = '', name = '', id = ''] = path.split('\n')
    const claims = this.#claims.get(name) ?? new Map<string, Claim>()
    const claim: Claim = (isExternal ? undefined : claims.get(owner)) ?? { node: undefined, services: new Map() }
    if (text === undefined) {
      if (id === '') claim.node = undefined
      else claim.services.delete(id)
    } else if (isExternal) {
      const { services = [], ...node } = toExternalNode(decodeParts(text)) ?? { name }
      claim.node = toNode(node)
      for (const service of services.map(toService)) claim.services.set(service.id, service)
    } else {
      const record = decodeRecord(`${name}\n${id}`, text)
      if (record.kind === 'node') claim.node = record.node
      else if (record.kind === 'service') claim.services.set(id, record.service)
    }
    if (claim.node === undefined && claim.services.size === 0) claims.delete(owner)
    else claims.set(owner, claim)
    this.#claims.set(name, claims)
    stale.add(name)
  }

  /**
   * Updates one node in the local catalog. If several owners registered the node, only one owner's registration is
   * used.
   */
  #list(name: string): void {
    const rank = (owner: string): number =>
      owner === name ? 0 : owner === EXTERNAL ? 1 : this.#alive.has(owner) ? 2 : 3
    const claims = [...(this.#claims.get(name) ?? [])]
    if (claims.length === 0) this.#claims.delete(name)
    const [best] = claims.filter(([, { node }]) => node).sort(([a], [b]) => rank(a) - rank(b) || (a < b ? -1 : 1))
    if (best?.[1].node === undefined) return this.#table.delete(name)
    const owner = best[0]
    const { node, services } = { ...best[1], node: best[1].node }
    const checks = owner === EXTERNAL ? node.checks : withSerfHealth(node.checks, !this.#alive.has(owner))
    this.#table.set({ ...node, checks }, [...services.values()])
  }
}
