import { chunksOf, HASH_BYTES, type Manifest, PAGE_CHUNKS, pagesOf, partSize, type Sha256 } from './manifest.ts'

/** The hashes of a payload's chunks, which come page by page: by them each part is known. */
export class ChunkHashes {
  /** One after the other; valid where the page is here. */
  readonly all: Uint8Array
  readonly #manifest: Manifest
  readonly #sha256: Sha256
  #missingPages: number

  /** @param all if they are here already */
  constructor(manifest: Manifest, sha256: Sha256, all?: Uint8Array) {
    this.#manifest = manifest
    this.#sha256 = sha256
    this.#missingPages = all === undefined ? pagesOf(manifest) : 0
    this.all = all ?? new Uint8Array(chunksOf(manifest) * HASH_BYTES)
  }

  get isWhole(): boolean {
    return this.#missingPages === 0
  }

  /** Whether a part is what it should be; undefined if that cannot be said yet, or there is no such part. */
  judge(part: number, bytes: Uint8Array): boolean | undefined {
    const chunks = chunksOf(this.#manifest)
    if (part < chunks && !this.isWhole) return undefined
    const hashes = part < chunks ? this.all : this.#manifest.pages
    const at = HASH_BYTES * (part < chunks ? part : part - chunks)
    if (at >= hashes.length) return undefined
    if (bytes.length !== partSize(this.#manifest, part)) return false
    return this.#sha256(bytes).every((byte, i) => byte === hashes[at + i])
  }

  /** Takes in a page that is not here yet and was found good. */
  addPage(part: number, bytes: Uint8Array): void {
    this.all.set(bytes, this.#startOf(part))
    this.#missingPages--
  }

  /** A page that is here. */
  page(part: number): Uint8Array {
    const start = this.#startOf(part)
    return this.all.subarray(start, start + partSize(this.#manifest, part))
  }

  #startOf(page: number): number {
    return (page - chunksOf(this.#manifest)) * PAGE_CHUNKS * HASH_BYTES
  }
}
