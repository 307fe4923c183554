import { HearsayError, type NodeWarning } from 'hearsay'
import { errorMessage } from 'hearsay-common'
import { Waiters } from 'hearsay-common/io'
import { NODE_CLOCK } from 'hearsay-common/node'
import { catalogHooks, type StrongOperation } from 'hearsay/unstable/admin'
import type { StrongStore } from 'hearsay/plugins'
import { bootId } from '../boot.ts'
import { faultsOf } from '../faults.ts'
import { judgeKey } from '../kv/strong-reader.ts'
import type { AgentNode } from '../options.ts'
import { CONFIRM_TIMEOUT_MS, entriesOf, KEYS, put, removal, restartPolicy, textOf } from './catalog-keys.ts'

const PRESENCE_TTL_MS = 10_000
/**
 * The maximum number of entries written in one transaction. This many entries fit within the store's limits, because an
 * entry is at most 64 KiB.
 */
const MAX_BATCH_OPERATIONS = 120
const MAX_BATCH_BYTES = 786_432
const RETRY_MS = 500

/** This agent's data as it was last seen in the strong store. This copy is discarded after a failed write. */
interface Stored {
  readonly entries: Map<string, string>
  /**
   * The `modRevision` of this agent's presence key. A write succeeds only if the key still has this revision, so a
   * delayed write cannot overwrite a newer one.
   */
  revision: number
  isAnnounced: boolean
}

/** Copies this agent's catalog entries to the strong store, and periodically renews the agent's lease. */
export class CatalogWriter {
  readonly #node: AgentNode
  readonly #store: StrongStore
  readonly #warn: (warning: NodeWarning) => void
  readonly #presence: string
  readonly #bootId = bootId()
  readonly #waiters = new Waiters(NODE_CLOCK)
  readonly #stop = new AbortController()
  #stored: Stored | undefined
  #lease: string | undefined
  #confirmedVersion = 0
  #isCheckDue = false
  #problem: unknown = 'no response'
  /**
   * The keys that this agent wrote before it restarted. They stay in the store for now. `until` is the earliest time at
   * which they can be removed.
   */
  #inherited: { readonly keys: Set<string>; readonly until: number } | undefined

  constructor(node: AgentNode, store: StrongStore, warn: (warning: NodeWarning) => void) {
    this.#node = node
    this.#store = store
    this.#warn = warn
    this.#presence = KEYS.presence + node.name
  }

  /** Runs until {@link stop}. */
  async run(): Promise<void> {
    const hasWork = (): boolean => this.#isCheckDue || this.#version !== this.#confirmedVersion
    const unsubscribe = this.#node.catalog.view.subscribe(() => this.#waiters.notify())
    const { signal } = this.#stop
    while (!signal.aborted) {
      try {
        await this.#synchronize()
        faultsOf(this.#node).delete(this)
        await this.#waiters.wait(hasWork)
      } catch (error) {
        if (signal.aborted) break
        this.#stored = undefined
        this.#problem = error
        const message = `cannot copy this agent’s services to the strong store: ${errorMessage(error)}`
        this.#warn({ code: 'ERR_STRONG_STORE', message })
        const advice = 'check the store and the "strongStore" setting; the agent keeps trying'
        faultsOf(this.#node).set(this, { code: 'ERR_STRONG_STORE', message, advice })
        await this.#waiters.sleep(RETRY_MS).catch(() => {})
      }
    }
    unsubscribe()
  }

  /** Renews the lease, and verifies that this agent is still listed in the strong store. */
  check(): void {
    this.#isCheckDue = true
    this.#waiters.notify()
  }

  /**
   * Resolves when all changes made so far are in the store. @throws {HearsayError} `ERR_OUTCOME_UNKNOWN` or `ERR_CLOSED`
   */
  async confirmed(): Promise<void> {
    const version = this.#version
    this.#waiters.notify()
    if (await this.#waiters.wait(() => this.#confirmedVersion >= version, { timeoutMs: CONFIRM_TIMEOUT_MS })) return
    const message = `the change is in effect, but consistent reads may not see it yet; the agent keeps trying to copy it to the strong store: ${errorMessage(this.#problem)}`
    throw new HearsayError('ERR_OUTCOME_UNKNOWN', message)
  }

  /**
   * Stops the writer, and removes this agent from the store. A restarting agent is not removed: it stays listed as
   * alive for its restart grace period.
   */
  async leave(signal: AbortSignal): Promise<void> {
    const { graceMs, isAnnounced } = restartPolicy(this.#node.catalog)
    this.stop()
    const lease = isAnnounced ? await this.#store.grantLease(Math.max(1000, graceMs), { signal }) : undefined
    const kept = [put(this.#presence, this.#bootId, lease?.id), put(judgeKey(this.#node.name), '', lease?.id)]
    const operations = lease === undefined ? removal(this.#node.name) : kept
    await this.#store.transact({ operations }, { signal })
  }

  stop(): void {
    this.#stop.abort()
    this.#waiters.close(new HearsayError('ERR_CLOSED', 'the agent stopped before the strong store had the change'))
  }

  get #version(): number {
    return catalogHooks(this.#node.catalog).ownEntries().version
  }

  async #synchronize(): Promise<void> {
    const options = { signal: this.#stop.signal }
    if (this.#stored === undefined || this.#isCheckDue) {
      this.#isCheckDue = false
      if (this.#lease === undefined || !(await this.#store.renewLease(this.#lease, options)))
        this.#lease = (await this.#store.grantLease(PRESENCE_TTL_MS, options)).id
      const [presence] = (await this.#store.read({ key: this.#presence }, options)).entries
      if (presence?.modRevision !== this.#stored?.revision) this.#stored = undefined
    }
    const stored = (this.#stored ??= await this.#readStored())
    const version = this.#version
    const changes = this.#changes(stored)
    while (changes.length > 0 || !stored.isAnnounced) await this.#write(stored, changes)
    this.#confirmedVersion = version
    this.#problem = 'no response'
    this.#waiters.notify()
  }

  async #readStored(): Promise<Stored> {
    const prefix = entriesOf(this.#node.name)
    const operations = [{ type: 'get', key: this.#presence } as const, { type: 'get', prefix } as const]
    const { results } = await this.#store.transact({ operations }, { signal: this.#stop.signal })
    const [[presence] = [], found = []] = results
    const entries = new Map(found.map(({ key, value }) => [key.slice(prefix.length), textOf(value)]))
    const until = performance.now() + restartPolicy(this.#node.catalog).graceMs
    const hasBooted = presence !== undefined && ![this.#bootId, ''].includes(textOf(presence.value))
    const kept = [...entries.keys()].filter((key) => !(hasBooted && key.startsWith(`${this.#node.name}\n`)))
    // Only the other members can notify an agent that has crashed that its saved statuses are no longer valid.
    if (presence === undefined && entries.size > 0) await this.#node.seedsTried
    this.#inherited ??= { keys: new Set(presence === undefined ? [] : kept), until }
    return { entries, revision: presence?.modRevision ?? 0, isAnnounced: false }
  }

  #changes(stored: Stored): [key: string, text: string | undefined][] {
    const { entries } = catalogHooks(this.#node.catalog).ownEntries()
    const inherited = this.#inherited?.keys
    if (performance.now() > (this.#inherited?.until ?? 0)) inherited?.clear()
    return [...new Set([...entries.keys(), ...stored.entries.keys()])].flatMap((key) => {
      const entry = entries.get(key)
      const text = entry?.value && textOf(entry.value)
      if (entry !== undefined) inherited?.delete(key)
      return key === '' || text === stored.entries.get(key) || inherited?.has(key) ? [] : [[key, text] as const]
    })
  }

  /**
   * Commits one batch of `pending`. Only the last batch marks the agent as alive. Before that batch, the store may
   * still hold outdated check statuses, which readers must not trust.
   */
  async #write(stored: Stored, pending: [string, string | undefined][]): Promise<void> {
    const { name } = this.#node
    const changes = takeBatch(pending)
    const operations = changes.map(
      ([key, text]): StrongOperation =>
        text === undefined ? { type: 'delete', key: entriesOf(name) + key } : put(entriesOf(name) + key, text),
    )
    operations.push(put(this.#presence, this.#bootId, this.#lease), put(KEYS.version, ''))
    if (!stored.isAnnounced && pending.length === 0) operations.push(put(KEYS.agent + name, 'alive'))
    const guards = [{ key: this.#presence, modRevision: stored.revision }]
    const { succeeded, revision } = await this.#store.transact({ guards, operations }, { signal: this.#stop.signal })
    if (!succeeded) throw new Error('its lease has expired, or another agent has the same name')
    stored.revision = revision
    stored.isAnnounced ||= pending.length === 0
    for (const [key, text] of changes) {
      if (text === undefined) stored.entries.delete(key)
      else stored.entries.set(key, text)
    }
  }
}

/** Removes and returns as many changes as fit in one transaction. */
function takeBatch<T extends [string, string | undefined]>(changes: T[]): T[] {
  let bytes = 0
  const end = changes.findIndex(([key, text = ''], at) => {
    bytes += Buffer.byteLength(key + text)
    return at === MAX_BATCH_OPERATIONS || bytes > MAX_BATCH_BYTES
  })
  return changes.splice(0, end < 0 ? changes.length : end)
}
