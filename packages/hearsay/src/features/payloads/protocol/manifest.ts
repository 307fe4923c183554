import { toHex, varintLength, VarintReader, writeVarint } from 'hearsay-common'

/**
 * The size of each chunk, in bytes. Only the last chunk may be smaller. A chunk and its headers fit in one packet on a
 * connection.
 */
export const CHUNK_BYTES = 65_536
/** Size of a SHA-256 hash, in bytes. */
export const HASH_BYTES = 32
/** The number of chunk hashes in a page. A full page is 32 KiB. */
export const PAGE_CHUNKS = 1024
/** Maximum number of pages, chosen so that the manifest fits in one message. */
export const MAX_PAGES = 1760
/** Maximum payload size, in bytes (110 GiB). */
export const MAX_BYTES: number = MAX_PAGES * PAGE_CHUNKS * CHUNK_BYTES
const PAGE_BYTES = PAGE_CHUNKS * HASH_BYTES
const VERSION = 1

/** Describes a large payload in enough detail to verify each of its parts. */
export interface Manifest {
  /** The payload size, in bytes. */
  readonly size: number
  /** The concatenated hashes of the pages. A page is a list of up to `PAGE_CHUNKS` chunk hashes. */
  readonly pages: Uint8Array
}

/** A SHA-256 implementation, supplied by the runtime. */
export type Sha256 = (bytes: Uint8Array) => Uint8Array

/** Creates a manifest from the concatenated hashes of a payload's chunks. */
export function createManifest(size: number, hashes: Uint8Array, sha256: Sha256): Manifest {
  const pages = new Uint8Array(Math.ceil(hashes.length / PAGE_BYTES) * HASH_BYTES)
  for (let page = 0; page * PAGE_BYTES < hashes.length; page++) {
    pages.set(sha256(hashes.subarray(page * PAGE_BYTES, (page + 1) * PAGE_BYTES)), page * HASH_BYTES)
  }
  return { size, pages }
}

/** Returns the number of chunks in a payload. */
export function chunkCount({ size }: Manifest): number {
  return Math.ceil(size / CHUNK_BYTES)
}

/** Returns the number of hash pages of a payload. */
export function pageCount({ pages }: Manifest): number {
  return pages.length / HASH_BYTES
}

/**
 * Returns the number of parts to fetch. A part is a data chunk or a page of chunk hashes. Chunks are numbered first.
 */
export function partCount(manifest: Manifest): number {
  return chunkCount(manifest) + pageCount(manifest)
}

/** Returns the size of a part, in bytes. */
export function partSize(manifest: Manifest, part: number): number {
  const chunks = chunkCount(manifest)
  if (part < chunks) return Math.min(CHUNK_BYTES, manifest.size - part * CHUNK_BYTES)
  return HASH_BYTES * Math.min(PAGE_CHUNKS, chunks - (part - chunks) * PAGE_CHUNKS)
}

/**
 * Encodes a manifest: the format version (currently 1), the size and the page hashes. The hash of these bytes is the
 * payload id.
 */
export function encodeManifest({ size, pages }: Manifest): Uint8Array {
  const bytes = new Uint8Array(1 + varintLength(size) + pages.length)
  bytes.set(pages, writeVarint(size, bytes, writeVarint(VERSION, bytes, 0)))
  return bytes
}

/** Decodes a manifest. Returns `undefined` if it is malformed. */
export function decodeManifest(bytes: Uint8Array): Manifest | undefined {
  const reader = new VarintReader(bytes)
  if (reader.next() !== VERSION) return undefined
  const size = reader.next()
  if (Number.isNaN(size)) return undefined
  const manifest = { size, pages: reader.rest().slice() }
  const pages = Math.ceil(chunkCount(manifest) / PAGE_CHUNKS)
  return pages <= MAX_PAGES && manifest.pages.length === pages * HASH_BYTES ? manifest : undefined
}

/** Returns the payload id: the hash of the manifest, in hexadecimal. */
export function payloadId(manifest: Manifest, sha256: Sha256): string {
  return toHex(sha256(encodeManifest(manifest)))
}
