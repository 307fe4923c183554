import { createHash } from 'node:crypto'
import { randomInt, Rng } from 'hearsay-common'
import type { RecordStorage, StorageWrite } from '../../../../packages/hearsay/src/core/record-storage.ts'
import { MemoryStorage } from '../../../../packages/hearsay/src/features/store/protocol/replica/storage.ts'

/** A small key space, so that each key is overwritten and deleted many times. */
const KEYS = 300
/** The key that holds the number of the last batch. */
const LAST = 'last'

/** Returns the deterministic writes of batch `n`, counted from 1. */
export function batchOf(n: number): StorageWrite[] {
  const rng = new Rng(n)
  const random = (bound: number): number => randomInt(() => rng.next(), bound)
  const writes = Array.from({ length: 1 + random(4) }, (): StorageWrite => {
    const length = random(random(10) === 0 ? 20_000 : 400)
    return [`key ${random(KEYS)}`, random(4) === 0 ? undefined : new Uint8Array(length).fill(n)]
  })
  return [...writes, [LAST, Buffer.from(`${n}`)]]
}

/** Returns the number of the last batch in a storage, or 0. */
export function lastBatchIn(storage: RecordStorage): number {
  return Number(Buffer.from(storage.get(LAST) ?? []).toString())
}

/** Computes the expected contents of a storage after each batch of the workload. */
export class StorageChecker {
  readonly #records = new MemoryStorage()
  /** Expected digests by batch number. */
  readonly #digests = [0n]

  /**
   * Checks a storage after a crash. It must contain every acknowledged batch and match the state after some batch
   * exactly.
   * @returns A description of the problem, or undefined.
   */
  checker(storage: RecordStorage, acknowledged: number): string | undefined {
    const last = lastBatchIn(storage)
    if (last < acknowledged) return `batch ${acknowledged} was acknowledged, but the last stored batch is ${last}`
    let digest = 0n
    for (const [key, record] of storage.entries('')) digest ^= digestOf(key, record)
    return digest === this.#digestAfter(last) ? undefined : `the contents differ from the state after batch ${last}`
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

/** Hashes one record. The digest of a storage is the XOR of its records' hashes. */
function digestOf(key: string, record: Uint8Array | undefined): bigint {
  if (record === undefined) return 0n
  return createHash('sha256').update(`${key}\0`).update(record).digest().readBigUInt64LE()
}
