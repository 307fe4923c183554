import { createHash, randomBytes, randomInt } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { GCounter, OrSet, PnCounter, Stock } from '../../../packages/hearsay/src/index.ts'
import { type Collections, openCollections } from './collections.ts'
import { pace } from './pace.ts'
import {
  type Collection,
  type CounterWrite,
  type KeyWrite,
  MAX_KEY_BYTES,
  type Snapshot,
  type StateObservation,
  type StockName,
} from './state-history.ts'
import type { DataNode } from '../../support/data-node.ts'

/** The dependencies of a client's state. */
export interface StatePlan {
  /** Unique per process, unlike the name of its node. */
  readonly client: number
  /** The folder for durable state and payloads. */
  readonly disk: string
  /** Undefined in strict mode, where only a tombstone keeps a deleted value from returning. */
  readonly tombstoneMs: number | undefined
  /** Whether only graceful leaves follow, so that the client adds vouchers and shares a payload. */
  readonly isDeploying: boolean
}

const STEP_MS = 250
/** Clients delete more keys than they add while a collection is larger than this. */
const TARGET_KEYS = 50
/** The units that a client adds to a stock. They outlast most clients, so that there are rights to hand over. */
const UNITS = 200
const PAYLOAD_BYTES = 200_000

const sha256 = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex')

function openValues(node: DataNode) {
  return {
    visits: node.crdt('visits', GCounter),
    balance: node.crdt('balance', PnCounter),
    tickets: node.crdt('tickets', Stock),
    vouchers: node.crdt('vouchers', Stock),
    payloadIds: node.crdt('payloads', OrSet),
  }
}

/** Uses every kind of replicated state through the public API, and records what it does and sees. */
export class StateWorkload {
  readonly #node: DataNode
  readonly #plan: StatePlan
  readonly #record: (observation: StateObservation) => void
  readonly #collections: Collections
  readonly #values: ReturnType<typeof openValues>
  readonly #gauge: ReturnType<DataNode['aggregate']>
  readonly #pending = new Set<Promise<void>>()
  readonly #fetches = new Map<string, Promise<unknown>>()
  readonly #keys = new Map<Collection, readonly string[]>()
  #writes = 0
  #isStopped = false

  private constructor(
    node: DataNode,
    plan: StatePlan,
    record: (observation: StateObservation) => void,
    collections: Collections,
  ) {
    this.#node = node
    this.#plan = plan
    this.#record = record
    this.#collections = collections
    this.#values = openValues(node)
    this.#gauge = node.aggregate('clients')
  }

  static async open(
    node: DataNode,
    plan: StatePlan,
    record: (observation: StateObservation) => void,
  ): Promise<StateWorkload> {
    return new StateWorkload(node, plan, record, await openCollections(node, plan.disk, plan.tombstoneMs))
  }

  /** Writes once to everything and leaves, without waiting for the join or for a sync. */
  async runJob(timeoutMs: number): Promise<void> {
    await this.#addStockAndPayload()
    await this.leave(timeoutMs)
  }

  /** Waits for the first sync, and then writes until {@link finish} or {@link leave} is called. */
  async start(): Promise<void> {
    this.#node.acceptPayloads(({ id }) => this.#fetch(id))
    this.#gauge.set(this.#plan.client + 1)
    const { payloadIds, ...values } = this.#values
    await Promise.all([payloadIds, ...Object.values({ ...values, ...this.#collections })].map((one) => one.ready()))
    this.snapshot()
    await this.#addStockAndPayload()
    this.#writeAtLimits()
    for (const [name, one] of Object.entries(this.#collections)) this.#keys.set(name as Collection, one.keys())
    void this.#keepWriting()
  }

  /** Records all that this client can read. */
  snapshot(): void {
    const { visits, balance, tickets, vouchers } = this.#values
    const { latest } = this.#gauge
    const wallMs = Date.now()
    const contents = Object.entries(this.#collections).map(([name, one]) => [
      name,
      Object.fromEntries(one.keys().map((key) => [key, one.get(key)])),
    ])
    void this.#discardQuarantines()
    this.#record({
      type: 'snapshot',
      wallMs,
      collections: Object.fromEntries(contents) as Snapshot['collections'],
      counters: { visits: visits.value.value, balance: balance.value.value },
      stocks: { tickets: tickets.value.value, vouchers: vouchers.value.value },
      digests: this.#node.stores().map(({ digest }) => digest),
      aggregate: latest && { contributors: latest.contributors.value, sum: latest.sum.value },
    })
  }

  /** Stops writing. From then on, the client sells all that it can, and fetches every payload. */
  async finish(): Promise<never> {
    this.#isStopped = true
    await Promise.all(this.#pending)
    this.#record({ type: 'finished' })
    for (;;) {
      for (const name of ['tickets', 'vouchers'] as const) while (this.#sell(name, 10) || this.#sell(name, 1));
      for (const id of this.#values.payloadIds.value.values()) void this.#fetch(id as string)
      await sleep(STEP_MS)
    }
  }

  /** Leaves right after a last round of writes. */
  async leave(timeoutMs: number): ReturnType<DataNode['leave']> {
    this.#isStopped = true
    await this.#discardQuarantines()
    this.#step()
    const { unconfirmed } = await this.#node.leave({ timeoutMs })
    await Promise.all(this.#pending)
    this.#record({ type: 'left', unconfirmed: unconfirmed.map(({ name }) => name) })
    return { unconfirmed }
  }

  async #keepWriting(): Promise<void> {
    while (!this.#isStopped) {
      this.#step()
      await pace(STEP_MS)
    }
  }

  #step(): void {
    for (const name of Object.keys(this.#collections) as Collection[]) this.#changeKey(name)
    this.#count({ name: 'visits', amount: 1 + randomInt(9) })
    this.#count({ name: 'balance', amount: randomInt(2) === 0 ? 7 : -5 })
    this.#sell('tickets', 1 + randomInt(3))
    this.#sell('vouchers', 1)
  }

  /** Adds a key, or overwrites or deletes the key of any client. No key is added twice. */
  #changeKey(name: Collection): void {
    const collection = this.#collections[name]
    const id = this.#nextId()
    const key = this.#keysOf(name)[randomInt(2 * TARGET_KEYS)]
    const replaces = key === undefined ? undefined : collection.get(key)
    const isStore = collection.kind === 'store'
    const isReplicated = isStore && randomInt(4) === 0
    const ttl = isStore && randomInt(4) === 0 ? 'ttl' : undefined
    if (key === undefined || replaces === undefined)
      return this.#write(id, { name, key: id, removal: ttl, isReplicated })
    const removal = collection.kind === 'set' || randomInt(3) > 0 ? 'delete' : ttl
    this.#write(id, { name, key, replaces, removal, isReplicated })
  }

  /** Listing a store reads all of its values, so a list is reused for a few steps. */
  #keysOf(name: Collection): readonly string[] {
    if (randomInt(8) === 0) this.#keys.set(name, this.#collections[name].keys())
    return this.#keys.get(name) ?? []
  }

  #writeAtLimits(): void {
    for (const [name, { kind, maxValueBytes }] of Object.entries(this.#collections)) {
      const write = (keyBytes: number, valueBytes: number, isOverLimit: boolean): void => {
        const id = this.#nextId()
        this.#write(id, { name: name as Collection, key: id.padEnd(keyBytes, '-'), isOverLimit }, valueBytes)
      }
      if (kind !== 'set') write(0, maxValueBytes + 1, true)
      if (kind !== 'store') continue
      write(MAX_KEY_BYTES, maxValueBytes, false)
      write(MAX_KEY_BYTES + 1, 0, true)
    }
  }

  #write(id: string, write: KeyWrite, valueBytes = 0): void {
    this.#record({ type: 'writing', id, ...write })
    const ttlMs = write.removal === 'ttl' ? 200 + randomInt(3000) : undefined
    const written = this.#collections[write.name].write(write, { id, valueBytes, ttlMs })
    const expiresBy = ttlMs === undefined ? undefined : Date.now() + ttlMs
    const recorded = written.then(
      () => this.#record({ type: 'acknowledged', id, expiresBy }),
      (error: NodeJS.ErrnoException) => this.#record({ type: 'rejected', id, code: error.code ?? error.message }),
    )
    this.#pending.add(recorded)
    void recorded.then(() => this.#pending.delete(recorded))
  }

  #count(write: CounterWrite): void {
    const id = this.#nextId()
    this.#record({ type: 'writing', id, ...write })
    this.#values[write.name].value.add(write.amount)
    this.#record({ type: 'acknowledged', id })
  }

  #sell(name: StockName, units: number): boolean {
    const { granted } = this.#values[name].value.take(units)
    if (granted) this.#record({ type: 'sold', name, units })
    return granted
  }

  async #addStockAndPayload(): Promise<void> {
    const name = this.#plan.isDeploying ? 'vouchers' : 'tickets'
    this.#record({ type: 'stocked', name, units: UNITS })
    this.#values[name].value.add(UNITS)
    if (!this.#plan.isDeploying) return
    const bytes = randomBytes(PAYLOAD_BYTES)
    const { id } = await this.#node.share(bytes)
    this.#record({ type: 'shared', id, sha256: sha256(bytes) })
    this.#values.payloadIds.value.add(id)
  }

  #fetch(id: string): Promise<unknown> {
    const path = join(this.#plan.disk, id)
    const fetching =
      this.#fetches.get(id) ??
      this.#node.fetch(id, path).then((payload) => {
        this.#record({ type: 'fetched', id, sha256: sha256(readFileSync(path)) })
        return payload
      })
    this.#fetches.set(id, fetching)
    return fetching
  }

  /** Acts as the operator. */
  async #discardQuarantines(): Promise<void> {
    const onFound = (ids: string[]): void => this.#record({ type: 'quarantined', ids })
    await Promise.all(Object.values(this.#collections).map(async (one) => one.discardQuarantine?.(onFound)))
  }

  #nextId(): string {
    return `${this.#plan.client}.${++this.#writes}`
  }
}
