import { createHash } from 'node:crypto'
import { toHex } from 'hearsay-common'
import { AnyResponder } from '../../packages/extras/src/reconcile/any-responder.ts'
import { AutoInitiator } from '../../packages/extras/src/reconcile/auto/auto.ts'
import { ItemSet } from '../../packages/extras/src/reconcile/items/item-set.ts'
import type { Item } from '../../packages/extras/src/reconcile/items/item.ts'
import { CodedSet } from '../../packages/extras/src/reconcile/rateless/coded-set.ts'
import { Reconciler } from '../../packages/extras/src/reconcile/reconciler.ts'
import type { MapReplica, MapImplementation } from './map-implementation.ts'
import type { TrafficCounter } from './traffic-counter.ts'

/** A key, its value, and the write time in milliseconds since the epoch. */
type Entry = readonly [key: string, value: string, time: number]

const SECRET = new Uint8Array(16).fill(7)

/** A plain last-writer-wins map, synchronized with the reconcile toolkit. */
export const reconciledMap: MapImplementation<ReconciledReplica> = {
  build(batches) {
    const copy = new ReconciledReplica()
    for (const [key, value] of batches.flat()) copy.set(key, value)
    return copy
  },
  load(encoded) {
    const copy = new ReconciledReplica()
    copy.merge(decodeEntries(encoded))
    return copy
  },
  reconcile(local, remote, traffic) {
    const { have, need } = findDifference(local, remote, traffic)
    const entries = encodeEntries(local.entriesOf(have))
    traffic.toRemote(...need, entries)
    const answer = encodeEntries(remote.entriesOf(need))
    remote.merge(decodeEntries(entries))
    traffic.toLocal(answer)
    local.merge(decodeEntries(answer))
  },
}

function findDifference(
  local: ReconciledReplica,
  remote: ReconciledReplica,
  traffic: TrafficCounter,
): Reconciler['difference'] {
  const reconciler = new Reconciler(new AutoInitiator(local.coded))
  const responder = new AnyResponder(remote.coded)
  for (let message: Uint8Array | undefined = reconciler.begin(); message !== undefined; ) {
    traffic.toRemote(message)
    const answer = responder.respond(message)
    traffic.toLocal(answer)
    message = reconciler.receive(answer)
  }
  return reconciler.difference
}

class ReconciledReplica implements MapReplica {
  readonly #entries = new Map<string, Entry>()
  readonly #keys = new Map<string, string>()
  readonly #items = new ItemSet()
  readonly coded: CodedSet = new CodedSet(this.#items, SECRET)

  get(key: string): string | undefined {
    return this.#entries.get(key)?.[1]
  }

  set(key: string, value: string): void {
    this.merge([[key, value, Math.max(Date.now(), 1 + (this.#entries.get(key)?.[2] ?? 0))]])
  }

  encode(): Uint8Array {
    return encodeEntries([...this.#entries.values()])
  }

  /** Applies the entries that are newer than the local ones. */
  merge(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const old = this.#entries.get(entry[0])
      if (old !== undefined && old[2] >= entry[2]) continue
      if (old !== undefined) this.#remove(old)
      const item = itemOf(entry)
      this.#items.add(item)
      this.#keys.set(toHex(item.id), entry[0])
      this.#entries.set(entry[0], entry)
    }
  }

  entriesOf(ids: readonly Uint8Array[]): Entry[] {
    return ids.map((id) => this.#entries.get(this.#keys.get(toHex(id)) as string) as Entry)
  }

  #remove(entry: Entry): void {
    const item = itemOf(entry)
    this.#items.delete(item)
    this.#keys.delete(toHex(item.id))
  }
}

function itemOf(entry: Entry): Item {
  return { time: 0, id: createHash('sha256').update(JSON.stringify(entry)).digest() }
}

function encodeEntries(entries: readonly Entry[]): Uint8Array {
  return Buffer.from(JSON.stringify(entries))
}

function decodeEntries(bytes: Uint8Array): Entry[] {
  return JSON.parse(Buffer.from(bytes).toString()) as Entry[]
}
