import type { Signatures } from '../../../../core/signatures.ts'
import { METADATA_KEYS } from './keys.ts'

/** The domain separation bytes. They keep record hashes and the stored MAC independent of each other. */
const DOMAINS = { record: 0, sum: 1 } as const
/**
 * The number of 16-bit words in a record's hash. The hashes are summed word by word. The sums stay exact for up to 2^37
 * records.
 */
const WORDS = 16
/** The size of the shared hashing buffer. A larger record gets its own buffer. */
const BUFFER_BYTES = 2048

/**
 * A message authentication code over all records that this node has verified and stored. Each write updates it
 * incrementally. It is a keyed additive multiset hash (Clarke et al., ASIACRYPT 2003). See "Strict mode" in README.md.
 */
export class StorageMac {
  readonly #hasher: Pick<Signatures, 'hash'>
  readonly #secret: Uint8Array
  readonly #buffer = new Uint8Array(BUFFER_BYTES)
  /**
   * The sum of the record hashes. It is never stored, because the difference between two sums would reveal a record's
   * hash.
   */
  readonly #sum = new Float64Array(WORDS)

  constructor(hasher: Pick<Signatures, 'hash'>, secret: Uint8Array) {
    this.#hasher = hasher
    this.#secret = secret
  }

  /** The storage row that holds the MAC. Write it in the same transaction as the records. */
  get row(): readonly [key: string, mac: Uint8Array] {
    return [METADATA_KEYS.mac, this.#hash(DOMAINS.sum, new Uint8Array(this.#sum.buffer))]
  }

  /** Adds a record to the set, or removes it if `sign` is -1. */
  update(record: Uint8Array, sign: 1 | -1): void {
    const hash = this.#hash(DOMAINS.record, record)
    const sum = this.#sum
    for (let i = 0; i < WORDS; i++)
      sum[i] = (sum[i] as number) + sign * (((hash[2 * i] as number) << 8) | (hash[2 * i + 1] as number))
  }

  clear(): void {
    this.#sum.fill(0)
  }

  #hash(domain: number, content: Uint8Array): Uint8Array {
    const at = this.#secret.length + 1
    const size = at + content.length
    const input = size > BUFFER_BYTES ? new Uint8Array(size) : this.#buffer.subarray(0, size)
    input.set(this.#secret)
    input[at - 1] = domain
    input.set(content, at)
    return this.#hasher.hash(input)
  }
}
