import { errorMessage, HearsayError } from 'hearsay-common'
import { Waiters } from 'hearsay-common/io'
import type { Host } from '../../host/host.ts'
import { CatalogTable, type Service } from '../catalog/index.ts'
import type { DatacenterState } from './api.ts'
import type { GatewayPool } from './gateway-pool.ts'
import { type Cursor, ENTRY, type Entry, METHODS, PULL, PULLED, type Scope } from './wire.ts'

/** A long poll times out after its requested wait time plus this margin. */
const POLL_TIMEOUT_MS = 15_000
const MIN_RETRY_MS = 100
const MAX_RETRY_MS = 2000
/** The maximum encoded size of a mirrored catalog and its pending changes, in bytes. */
const MAX_BYTES = 64 * 1024 * 1024
/** Small items cost more time and memory than their bytes suggest, so each counts as at least this much. */
const MIN_BYTES = { entry: 2048, item: 256 }
const MAX_ENTRIES_PER_TURN = 100
const RTT_SAMPLES = 5
const START: Cursor = { epoch: '', sequence: 0, base: 0 }

/** The timing settings for copies of remote catalogs. `waitMs` is the duration of a long poll. */
export interface Timing {
  readonly expireAfterMs: number
  readonly staleAfterMs: number
  readonly waitMs: number
}

/** The dependencies that the mirrors of one pool share. */
export interface MirrorContext {
  readonly host: Host
  readonly pool: GatewayPool
  readonly timing: Timing
  readonly onChange?: (scope: Scope) => void
  readonly witnessesOf?: (datacenter: string) => readonly string[] | undefined
}

type SizedEntry = Entry & { readonly bytes: number }

/** A local copy of part of another datacenter's catalog. It updates itself by long polling. */
export class Mirror {
  readonly table: CatalogTable
  /** Notified whenever an update completes or fails. */
  readonly polled: Waiters
  readonly createdAt: number
  /** Why the last poll failed, if it did. */
  error: HearsayError | undefined
  /**
   * The names of a few members of the remote datacenter. Each poll includes these names. When the remote gateway
   * restarts, it uses the names to check that it has rejoined its cluster.
   */
  witnesses: readonly string[] | undefined
  readonly #context: MirrorContext
  readonly #scope: Scope
  readonly #stop = new AbortController()
  /** The entries of the copy, by node name and then by service id. */
  readonly #nodes = new Map<string, Map<string, SizedEntry>>()
  readonly #rtts: number[] = []
  #bytes = 0
  #cursor = START
  #staged = { isReset: false, bytes: 0, entries: [] as SizedEntry[] }
  #confirmedAt: number | undefined
  #gateway: string | undefined

  constructor(context: MirrorContext, scope: Scope) {
    const { host } = context
    this.#context = context
    this.#scope = scope
    this.table = new CatalogTable(scope.datacenter, () => host.wallClock())
    this.polled = new Waiters(host)
    this.createdAt = host.elapsed()
    void Promise.resolve().then(() => this.#run()) // the first poll may look this mirror up
  }

  /**
   * An upper bound on the copy's age, in milliseconds. It includes network transit time and any pauses of this process.
   */
  get ageMs(): number | undefined {
    return this.#confirmedAt === undefined ? undefined : Math.max(0, this.#context.host.elapsed() - this.#confirmedAt)
  }

  get state(): DatacenterState {
    const { host, timing } = this.#context
    const { ageMs } = this
    if ((ageMs ?? host.elapsed() - this.createdAt) >= timing.expireAfterMs) return 'expired'
    return ageMs === undefined ? 'syncing' : ageMs >= timing.staleAfterMs ? 'stale' : 'current'
  }

  get isUsable(): boolean {
    const { state } = this
    return state === 'current' || state === 'stale'
  }

  /**
   * Whether the last poll failed. If the gateway replied that it is still syncing, the poll does not count as failed.
   */
  get hasFailed(): boolean {
    return this.error !== undefined && this.error.code !== 'ERR_NOT_CAUGHT_UP'
  }

  get isUseless(): boolean {
    return this.#confirmedAt === undefined && this.error?.code === 'ERR_NO_SUCH_DATACENTER'
  }

  get rttMs(): number | undefined {
    return this.#rtts.length === 0 ? undefined : Math.min(...this.#rtts)
  }

  /** Empties the copy if it has expired. */
  expire(): void {
    if (this.#nodes.size === 0 || this.state !== 'expired') return
    if (!this.#staged.isReset) this.#restart()
    this.#apply(true, [])
  }

  close(): void {
    this.#stop.abort()
    this.polled.notify()
  }

  async #run(): Promise<void> {
    const { host, onChange } = this.#context
    const { signal } = this.#stop
    for (let retryMs = MIN_RETRY_MS; !signal.aborted; ) {
      try {
        if (!(await this.#poll())) continue
        this.error = undefined
        retryMs = MIN_RETRY_MS
      } catch (cause) {
        const isKnown = cause instanceof HearsayError
        this.error = isKnown ? cause : new HearsayError('ERR_UNDECODABLE', errorMessage(cause), { cause })
        if (!isKnown) this.#restart()
        retryMs = this.error.code === 'ERR_TOO_LARGE' ? 60_000 : Math.min(2 * retryMs, MAX_RETRY_MS)
      }
      this.polled.notify()
      onChange?.(this.#scope)
      if (this.error !== undefined)
        await this.polled.next({ timeoutMs: retryMs / 2 + (host.random() % (retryMs / 2)), signal })
    }
  }

  /** Fetches one chunk of changes. Returns true if it was the last chunk of an update. */
  async #poll(): Promise<boolean> {
    const { host, pool, timing, witnessesOf } = this.#context
    const scope = this.#scope
    const cursor = this.#cursor
    const waitMs = this.error === undefined && cursor !== START && this.#rtts.length > 1 ? timing.waitMs : 0
    const pull = { scope, cursor, waitMs, ageMs: this.ageMs, witnesses: witnessesOf?.(scope.datacenter) }
    // If this gateway's own copy is stale, another one may have a better one.
    const isPoor = this.state === 'stale' && this.#staged.entries.length === 0
    const { payload, gateway, sentAt } = await pool.call(scope.datacenter, METHODS.pull, PULL.encode(pull), {
      waitMs,
      timeoutMs: waitMs + POLL_TIMEOUT_MS,
      idempotent: true,
      signal: this.#stop.signal,
      prefer: this.#gateway,
      avoid: isPoor ? this.#gateway : undefined,
    })
    const chunk = PULLED.decode(payload)
    if (cursor !== this.#cursor && !chunk.isReset) return false // the copy has expired meanwhile
    const answeredAt = Math.min(sentAt + chunk.heldMs, host.elapsed())
    if (this.#rtts.push(host.elapsed() - answeredAt) > RTT_SAMPLES) this.#rtts.shift()
    this.#gateway = gateway
    this.#cursor = chunk.cursor
    if (chunk.isReset) this.#staged = { isReset: true, bytes: 0, entries: [] }
    const staged = this.#staged
    for (const bytes of chunk.entries) {
      const entry = ENTRY.decode(bytes)
      const size = Math.max(
        bytes.length,
        MIN_BYTES.entry,
        MIN_BYTES.item * (itemsOf(entry.node) + itemsOf(entry.service)),
      )
      staged.entries.push({ ...entry, bytes: size })
      staged.bytes += size
    }
    if (staged.bytes + (staged.isReset ? 0 : this.#bytes) > MAX_BYTES) this.#refuse(staged.isReset)
    // Yield to the event loop while a large copy is read. A gateway reads its own catalog without I/O, so it would
    // otherwise read and apply the whole copy in one turn.
    if (staged.entries.length > MAX_ENTRIES_PER_TURN) await new Promise<void>((resolve) => host.defer(resolve))
    if (chunk.hasMore || staged !== this.#staged) return false
    this.#staged = { isReset: false, bytes: 0, entries: [] }
    this.#confirmedAt = answeredAt - chunk.ageMs
    this.witnesses = chunk.witnesses
    if (staged.isReset || staged.entries.length > 0) this.#apply(staged.isReset, staged.entries)
    return true
  }

  #refuse(isFullCopy: boolean): never {
    this.#restart()
    const message = `the services from datacenter "${this.#scope.datacenter}" exceed ${MAX_BYTES} bytes: replicate fewer`
    throw new HearsayError(isFullCopy ? 'ERR_TOO_LARGE' : 'ERR_NOT_CAUGHT_UP', message)
  }

  /** Makes the next poll fetch a full copy. */
  #restart(): void {
    this.#cursor = START
    this.#staged = { isReset: false, bytes: 0, entries: [] }
  }

  #apply(isReset: boolean, entries: readonly SizedEntry[]): void {
    const changed = new Set(isReset ? this.table.nodes().map(({ name }) => name) : [])
    if (isReset) {
      this.#nodes.clear()
      this.#bytes = 0
    }
    for (const entry of entries) {
      const held = this.#nodes.get(entry.nodeName) ?? new Map<string, SizedEntry>()
      this.#bytes -= held.get(entry.id)?.bytes ?? 0
      if ((entry.node ?? entry.service) === undefined) held.delete(entry.id)
      else held.set(entry.id, entry)
      this.#bytes += held.get(entry.id)?.bytes ?? 0
      if (held.size === 0) this.#nodes.delete(entry.nodeName)
      else this.#nodes.set(entry.nodeName, held)
      changed.add(entry.nodeName)
    }
    // Responses repeat a node for each of its services.
    let repeatedBytes = 0
    for (const held of this.#nodes.values()) repeatedBytes += held.size * (held.get('')?.bytes ?? 0)
    if (repeatedBytes > MAX_BYTES) {
      this.#confirmedAt = undefined
      this.#apply(true, [])
      this.#refuse(true)
    }
    this.table.batch(() => {
      for (const name of changed) {
        const held = this.#nodes.get(name)
        const node = held?.get('')?.node
        const services = [...(held?.values() ?? [])].flatMap(({ service }): Service[] => (service ? [service] : []))
        if (node?.name === name) this.table.set(node, services)
        else this.table.delete(name)
      }
    })
  }
}

/** Counts the tags, metadata and checks of a node or a service. */
function itemsOf({
  tags = [],
  meta = {},
  checks = [],
}: Partial<Pick<Service, 'tags' | 'meta' | 'checks'>> = {}): number {
  return tags.length + Object.keys(meta).length + checks.length
}
