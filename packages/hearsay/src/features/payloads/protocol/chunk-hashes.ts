import { chunkCount, HASH_BYTES, type Manifest, PAGE_CHUNKS, pageCount, partSize, type Sha256 } from './manifest.ts'

/** The hashes that verify a payload's chunks. The hashes are downloaded in groups called pages. */
export class ChunkHashes {
  /** The concatenated chunk hashes. They arrive in pages, and a hash is valid only once its page has arrived. */
  readonly all: Uint8Array
  readonly #manifest: Manifest
  readonly #sha256: Sha256
  #missingPages: number

  /** @param all - The complete hashes, if they are already known. */
  constructor(manifest: Manifest, sha256: Sha256, all?: Uint8Array) {
    this.#manifest = manifest
    this.#sha256 = sha256
    this.#missingPages = all === undefined ? pageCount(manifest) : 0
    this.all = all ?? new Uint8Array(chunkCount(manifest) * HASH_BYTES)
  }

  get isComplete(): boolean {
    return this.#missingPages === 0
  }

  /** Returns whether a part matches its hash. Returns `undefined` if the hash is unknown. */
  verify(part: number, bytes: Uint8Array): boolean | undefined {
    const chunks = chunkCount(this.#manifest)
    if (part < chunks && !this.isComplete) return undefined
    const hashes = part < chunks ? this.all : this.#manifest.pages
    const at = HASH_BYTES * (part < chunks ? part : part - chunks)
    if (at >= hashes.length) return undefined
    if (bytes.length !== partSize(this.#manifest, part)) return false
    return this.#sha256(bytes).every((byte, i) => byte === hashes[at + i])
  }

  /** Stores a newly received page of chunk hashes, which must already be verified. */
  addPage(part: number, bytes: Uint8Array): void {
    this.all.set(bytes, this.#offset(part))
    this.#missingPages--
  }

  /** Returns a page of chunk hashes. The page must already have been received. */
  page(part: number): Uint8Array {
    const start = this.#offset(part)
    return this.all.subarray(start, start + partSize(this.#manifest, part))
  }

  #offset(page: number): number {
    return (page - chunkCount(this.#manifest)) * PAGE_CHUNKS * HASH_BYTES
  }
}
