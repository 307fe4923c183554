import { createHash } from 'node:crypto'
import { toHex } from '../../packages/hearsay/src/base/hex.ts'
import { AnyAnswerer, AutoAsker, CodedSet, type Item, ItemSet, Reconciler } from '../../packages/hearsay/src/protocols/state/index.ts'
import type { Link } from './link.ts'
import type { MapCopy, MapKind } from './map-kind.ts'

/** A value and when it was written, ms since 1970. */
type Entry = readonly [key: string, value: string, time: number]

const SECRET = new Uint8Array(16).fill(7)

/** An ordinary map that the reconcile toolkit is put beside: the later write wins. */
export const reconciledMap: MapKind<ReconciledCopy> = {
  build(batches) {
    const copy = new ReconciledCopy()
    for (const [key, value] of batches.flat()) copy.set(key, value)
    return copy
  },
  load(encoded) {
    const copy = new ReconciledCopy()
    copy.take(read(encoded))
    return copy
  },
  reconcile(here, there, link) {
    const { have, need } = findDifference(here, there, link)
    const entries = written(here.entriesOf(have))
    link.there(...need, entries)
    const answer = written(there.entriesOf(need))
    there.take(read(entries))
    link.back(answer)
    here.take(read(answer))
  },
}

function findDifference(here: ReconciledCopy, there: ReconciledCopy, link: Link): Reconciler['difference'] {
  const reconciler = new Reconciler(new AutoAsker(here.coded))
  const answerer = new AnyAnswerer(there.coded)
  for (let message: Uint8Array | undefined = reconciler.begin(); message !== undefined; ) {
    link.there(message)
    const answer = answerer.answer(message)
    link.back(answer)
    message = reconciler.receive(answer)
  }
  return reconciler.difference
}

class ReconciledCopy implements MapCopy {
  readonly #entries = new Map<string, Entry>()
  readonly #keys = new Map<string, string>()
  readonly #items = new ItemSet()
  readonly coded: CodedSet = new CodedSet(this.#items, SECRET)

  get(key: string): string | undefined {
    return this.#entries.get(key)?.[1]
  }

  set(key: string, value: string): void {
    this.take([[key, value, Math.max(Date.now(), 1 + (this.#entries.get(key)?.[2] ?? 0))]])
  }

  encode(): Uint8Array {
    return written([...this.#entries.values()])
  }

  /** Takes in what is later than what is here. */
  take(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const old = this.#entries.get(entry[0])
      if (old !== undefined && old[2] >= entry[2]) continue
      if (old !== undefined) this.#forget(old)
      const item = itemOf(entry)
      this.#items.add(item)
      this.#keys.set(toHex(item.id), entry[0])
      this.#entries.set(entry[0], entry)
    }
  }

  entriesOf(ids: readonly Uint8Array[]): Entry[] {
    return ids.map((id) => this.#entries.get(this.#keys.get(toHex(id)) as string) as Entry)
  }

  #forget(entry: Entry): void {
    const item = itemOf(entry)
    this.#items.delete(item)
    this.#keys.delete(toHex(item.id))
  }
}

function itemOf(entry: Entry): Item {
  return { time: 0, id: createHash('sha256').update(JSON.stringify(entry)).digest() }
}

function written(entries: readonly Entry[]): Uint8Array {
  return Buffer.from(JSON.stringify(entries))
}

function read(bytes: Uint8Array): Entry[] {
  return JSON.parse(Buffer.from(bytes).toString()) as Entry[]
}
