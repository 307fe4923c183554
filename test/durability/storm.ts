import { createHash } from 'node:crypto'
import { below, Rng } from '../../packages/hearsay/src/base/rng.ts'
import { MemoryStorage, type RecordStorage, type StorageWrite } from '../../packages/hearsay/src/protocols/state/store/storage.ts'

/** Few, so that each is written and deleted again and again. */
const KEYS = 300
/** Whose record is the number of the last batch. */
const LAST = 'last'

/** What the nth batch of every storm writes, from 1 on. */
export function batchOf(n: number): StorageWrite[] {
  const rng = new Rng(n)
  const random = (bound: number): number => below(() => rng.next(), bound)
  const writes = Array.from({ length: 1 + random(4) }, (): StorageWrite => {
    const length = random(random(10) === 0 ? 20_000 : 400)
    return [`key ${random(KEYS)}`, random(4) === 0 ? undefined : new Uint8Array(length).fill(n)]
  })
  return [...writes, [LAST, Buffer.from(`${n}`)]]
}

/** The last batch that a storage has, 0 for none. */
export function lastBatchIn(storage: RecordStorage): number {
  return Number(Buffer.from(storage.get(LAST) ?? []).toString())
}

/** Knows what a storage must hold after each batch of a storm. */
export class Judge {
  readonly #records = new MemoryStorage()
  /** By the number of the batch. */
  readonly #digests = [0n]

  /**
   * Looks at a storage that was opened after a crash: it must have all that was acknowledged, and be exactly as some
   * batch has left it.
   * @returns what is wrong, undefined if nothing is
   */
  judge(storage: RecordStorage, acknowledged: number): string | undefined {
    const last = lastBatchIn(storage)
    if (last < acknowledged) return `batch ${acknowledged} was acknowledged, but the last one that is there is ${last}`
    let digest = 0n
    for (const key of storage.keys('')) digest ^= digestOf(key, storage.get(key))
    return digest === this.#digestAfter(last) ? undefined : `it is not as batch ${last} has left it`
  }

  #digestAfter(last: number): bigint {
    for (let n = this.#digests.length; n <= last; n++) {
      let digest = this.#digests[n - 1] as bigint
      for (const [key, record] of batchOf(n)) {
        digest ^= digestOf(key, this.#records.get(key)) ^ digestOf(key, record)
        this.#records.write([[key, record]], () => undefined)
      }
      this.#digests.push(digest)
    }
    return this.#digests[last] as bigint
  }
}

/** Those of all records together, by exclusive or, are the digest of a storage. */
function digestOf(key: string, record: Uint8Array | undefined): bigint {
  if (record === undefined) return 0n
  return createHash('sha256').update(`${key}\0`).update(record).digest().readBigUInt64LE()
}
