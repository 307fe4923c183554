import { randomInt, sampleItems } from 'hearsay-common'
import {
  BoundedCounter,
  type Gauge,
  type ReplicatedValue,
  type SharedPayload,
  Stock,
} from '../../../../packages/hearsay/src/index.ts'
import type { Fetch, History, Payload, Process, StateView, Track } from '../history.ts'
import { pick, type Plan, randomStream, SECOND, uses } from '../plan.ts'
import { CRDTS, openCrdt } from './crdts.ts'
import { hadDiskFault, isDiskError } from './disk-faults.ts'
import { type Contents, DURABLE, isDurable, type Reading, type Write } from './ledger.ts'
import type { Operation, Replica } from './replica.ts'
import { openStore } from './stores.ts'
import type { DataNetwork, DataNode } from '../../../support/data-node.ts'

/** The CRDTs of a run that is mainly about messages. */
const FEW_CRDTS = ['pn-counter', 'or-set']
/** The types that a run with state also keeps on disk. */
const DURABLE_CRDTS = ['g-counter', 'pn-counter', 'lww-map', 'or-map']
/** How many of the types a run with state opens in memory, and on disk. Opening all would triple its cost. */
const TYPES_IN_MEMORY = 4
const TYPES_ON_DISK = 2
const PAYLOAD_BYTES = [30, 1000, 65_536, 140_000]
/** The documented errors of `ready()` when the other replicas cannot be reached. */
const READY_ERRORS = ['ERR_NOT_CAUGHT_UP', 'ERR_UNAVAILABLE', 'ERR_TIMEOUT']
/**
 * A bound on the time in which a write reaches the other replicas, if nothing is wrong. A CRDT's update passes through
 * other members, and is repaired later if one of them has just left.
 */
const REPLICATION_MS = { store: SECOND, crdt: 3 * SECOND }
const FETCH_TIMEOUT_MS = 20 * SECOND

type Escrow = Pick<ReplicatedValue<Stock | BoundedCounter>, 'name' | 'value' | 'ready'>

/** The part of an application that uses stores, CRDTs, gauges and payloads. */
export class StateApplication {
  /** How far the machine's clock is ahead. */
  clockErrorMs = 0
  readonly #net: DataNetwork
  readonly #history: History
  readonly #node: DataNode
  readonly #process: Process
  readonly #track: Track
  readonly #stores: Replica[] = []
  readonly #crdts: Replica[] = []
  readonly #escrows: Escrow[] = []
  #gauge: Gauge | undefined

  constructor(net: DataNetwork, history: History, node: DataNode, process: Process, track: Track) {
    this.#net = net
    this.#history = history
    this.#node = node
    this.#process = process
    this.#track = track
  }

  get #replicas(): Replica[] {
    return [...this.#stores, ...this.#crdts]
  }

  /** Opens what the plan asks for. It does not wait for the initial sync. */
  async open(plan: Plan): Promise<void> {
    if (!uses(plan, 'some state')) return
    const { seed, hasGauges } = plan
    const node = this.#node
    const isFull = uses(plan, 'all state')
    const random = randomStream(seed, 'types')
    const inMemory = isFull ? sampleItems(Object.keys(CRDTS), TYPES_IN_MEMORY, random) : FEW_CRDTS
    const onDisk = isFull ? sampleItems(DURABLE_CRDTS, TYPES_ON_DISK, random) : []
    for (const [name, open] of Object.entries(CRDTS)) {
      if (inMemory.includes(name)) this.#crdts.push(await open(node, name))
      if (onDisk.includes(name)) this.#crdts.push(await open(node, DURABLE + name))
    }
    this.#stores.push(await openStore(node, 'store'))
    if (isFull) {
      this.#stores.push(await openStore(node, `${DURABLE}store`))
      this.#escrows.push(await openCrdt(node, `${pick(['', DURABLE], random)}stock`, Stock))
      this.#escrows.push(await openCrdt(node, `${pick(['', DURABLE], random)}bounded-counter`, BoundedCounter))
    }
    if (isFull) node.acceptPayloads(({ id }) => this.#fetch(this.#history.payloads.findLast((each) => each.id === id)))
    if (hasGauges) this.#gauge = node.aggregate('load')
    this.#gauge?.set(this.#process.load)
    this.#history.ledger.start(this.#process)
    this.#track('ready', async () => {
      const replicas = this.#replicas.map((replica) => this.#untilReady(replica, () => this.#onReady(replica)))
      await Promise.all([...replicas, ...this.#escrows.map((escrow) => this.#untilReady(escrow, () => {}))])
      this.#process.syncedAt = this.#net.now
    })
  }

  /** `ready()` may reject during an outage. The replica must converge all the same. */
  async #untilReady(replica: Pick<Replica, 'ready'>, onReady: () => void): Promise<void> {
    const { timeline } = this.#history
    const hadFault = (since: number): boolean =>
      timeline.around(this.#process, since, this.#net.now).length > 0 ||
      this.#history.processes.some((process) => hadDiskFault(process, since, this.#net.now))
    const startedAt = this.#net.now
    try {
      await replica.ready()
    } catch (error) {
      if (!READY_ERRORS.includes((error as { code?: string }).code ?? '') || !hadFault(startedAt)) throw error
      return
    }
    onReady()
  }

  /**
   * A replica that is ready has the writes that a ready replica had before it started, if it or a member that it has met
   * knows that replica. Only a fault that is in the way of a write excuses its absence.
   */
  #onReady(replica: Replica): void {
    const process = this.#process
    if (this.#node.isClosed) return
    const { ledger, live, processes, timeline } = this.#history
    const known = [process, ...live.filter((other) => timeline.haveMet(process, other))]
    const round = this.#history.roundAt(process.startedAt)
    const faults = [...timeline.causes, ...processes.flatMap(({ diskFaults }) => diskFaults)]
    const calmUntil = Math.min(
      process.startedAt,
      ...faults.flatMap(({ from, to }) => (to > round.startedAt ? from : [])),
    )
    const reading = replica.read()
    const replicationMs = this.#stores.includes(replica) ? REPLICATION_MS.store : REPLICATION_MS.crdt
    for (const source of live.filter((other) => known.some((via) => timeline.haveMet(via, other)))) {
      const isOwed = (write: Write, heldSince: number): boolean =>
        (source.settledAt !== undefined && write.at < round.startedAt) ||
        Math.max(write.at, heldSince, source.syncedAt ?? Number.POSITIVE_INFINITY) + replicationMs < calmUntil
      ledger.observeReady(process, replica.name, reading, source, isOwed, this.#net.now)
    }
  }

  /** Does one random thing. */
  act(random: () => number): void {
    if (this.#stores.length === 0) return
    const roll = randomInt(random, this.#escrows.length === 0 ? 84 : 100)
    if (roll < 84) this.#write(pick(roll < 48 ? this.#stores : this.#crdts, random), random)
    else if (roll < 88) this.#addStock(pick(this.#escrows, random), pick([1, 10, 1000], random))
    else if (roll < 95) this.#sell(pick(this.#escrows, random), pick([1, 3, 100], random))
    else if (roll < 97) this.#share(pick(PAYLOAD_BYTES, random))
    else {
      const available = this.#history.payloads.filter(({ holders }) => holders.some(({ end }) => end === undefined))
      if (available.length > 0) this.#track('fetch', () => this.#fetch(pick(available, random)))
    }
  }

  /** Sells what this node can, and asks for more. */
  sellAll(): void {
    for (const escrow of this.#escrows) {
      if (escrow.value.available > 0) this.#sell(escrow, escrow.value.available)
      this.#sell(escrow, Math.max(1, escrow.value.value >> 2))
    }
  }

  /** Empties the quarantines, as an operator would. It restores about half of the plain values if it gets `random`. */
  emptyQuarantines(random?: () => number): void {
    const { ledger } = this.#history
    for (const store of this.#stores) {
      const { contents, quarantined = new Map() as Contents } = this.#read(store)
      const restored = [...quarantined].flatMap(([key, [value = '', another]]) => {
        const write = ledger.find(store.name, key, value)
        if (write === undefined || write.ttlMs !== undefined || another !== undefined || contents.has(key)) return []
        const isRestored = random !== undefined && randomInt(random, 2) === 0
        return isRestored ? [{ key, value, isLastWriter: write.isLastWriter === true }] : []
      })
      this.#perform(store, contents, store.emptyQuarantine?.(restored))
    }
  }

  /** Reads everything. */
  inspect(): StateView {
    const latest = this.#gauge?.latest
    return {
      at: this.#net.now,
      stores: new Map(this.#stores.map((store) => [store.name, this.#read(store)])),
      crdts: new Map(this.#crdts.map((crdt) => [crdt.name, this.#read(crdt)])),
      escrows: new Map(this.#escrows.map(({ name, value }) => [name, value.value])),
      aggregate: this.#gauge && {
        nodes: latest?.nodes.value,
        sum: latest?.sum.value,
        mean: latest?.mean.value,
        min: latest?.min,
        max: latest?.max,
      },
    }
  }

  #read(replica: Replica): Reading {
    const reading = replica.read()
    this.#history.ledger.observe(this.#process, replica.name, reading, this.#net.now)
    return reading
  }

  #write(replica: Replica, random: () => number): void {
    const { contents } = this.#read(replica)
    const count = this.#history.ledger.writes.filter(({ object }) => object === replica.name).length
    let values = 0
    this.#perform(replica, contents, replica.choose({ contents, random, count, unique: () => `v${count}.${values++}` }))
  }

  #perform(replica: Replica, contents: Contents, operation: Operation | undefined): void {
    if (operation === undefined) return
    const { ledger } = this.#history
    const { updates, replicas = 1 } = operation
    const writes = updates.map((update) =>
      ledger.add(this.#process, replica.name, update, contents, this.#net.now, this.clockErrorMs),
    )
    this.#track(`a write to ${replica.name}`, async () => {
      const startedAt = this.#net.now
      let reading: Reading | undefined
      try {
        const result = operation.run()
        reading = replica.read()
        await Promise.all([result, replica.flush?.()])
        for (const write of writes) ledger.acknowledge(write, replicas)
      } catch (error) {
        if (isDurable(replica.name) && this.#isRefusedByDisk(error, startedAt)) {
          for (const write of writes) ledger.refuse(write)
          return
        }
        if (replicas === 1 || (error as { code?: string }).code !== 'ERR_TIMEOUT') throw error
        this.#history.timeouts.push({ process: this.#process, startedAt, at: this.#net.now })
      }
      for (const write of writes) ledger.observeWrite(write, reading as Reading)
    })
  }

  #isRefusedByDisk(error: unknown, since: number): boolean {
    const fault = this.#process.diskFaults.at(-1)
    if (fault === undefined || !isDiskError(error) || !hadDiskFault(this.#process, since, this.#net.now)) return false
    fault.hasRefusedWrite ||= this.#net.now < fault.to
    return true
  }

  /** Runs an update of an escrow counter, which a durable one may refuse while its disk fails. */
  #update({ name }: Escrow, what: string, update: () => void): void {
    this.#track(`${what} ${name}`, () => {
      try {
        update()
      } catch (error) {
        if (!isDurable(name) || !this.#isRefusedByDisk(error, this.#net.now)) throw error
      }
    })
  }

  #addStock(escrow: Escrow, amount: number): void {
    const { name, value } = escrow
    this.#update(escrow, 'an addition to', () => {
      value.add(amount)
      this.#history.sales.push({ name, added: amount, sold: 0 })
    })
  }

  #sell(escrow: Escrow, amount: number): void {
    const { name, value } = escrow
    this.#update(escrow, 'a sale from', () => {
      if (value.take(amount).granted) this.#history.sales.push({ name, added: 0, sold: amount })
    })
  }

  #share(size: number): void {
    const { payloads } = this.#history
    const bytes = Buffer.alloc(size, `${payloads.length} ${this.#net.now} ${this.#process.instance}`)
    this.#track('share', async () => {
      const { id } = await this.#node.share(new Uint8Array(bytes))
      payloads.push({ id, bytes, holders: [this.#process] })
    })
  }

  async #fetch(payload: Payload | undefined): Promise<SharedPayload | undefined> {
    if (payload === undefined) return undefined
    const { fetches } = this.#history
    const { id, bytes, holders } = payload
    const path = `payload-${fetches.length}`
    const fetch: Fetch = { process: this.#process, holders: [...holders], startedAt: this.#net.now, result: undefined }
    fetches.push(fetch)
    try {
      const shared = await this.#node.fetch(id, path, { idleTimeoutMs: FETCH_TIMEOUT_MS })
      const isIntact = bytes.equals(this.#net.disk(this.#node).readFile(path) ?? new Uint8Array())
      fetch.result = { is: isIntact ? 'intact' : 'damaged', at: this.#net.now }
      holders.push(this.#process)
      return shared
    } catch (error) {
      if (isDiskError(error) && hadDiskFault(this.#process, fetch.startedAt, this.#net.now)) return undefined
      if ((error as { code?: string }).code !== 'ERR_UNAVAILABLE') throw error
      fetch.result = { is: 'unavailable', at: this.#net.now }
      return undefined
    }
  }
}
