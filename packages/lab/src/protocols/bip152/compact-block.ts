import { WireError } from 'hearsay/core'
import type { CompactForm, PrefilledItem } from 'hearsay-extras/unstable'
import { BytesReader, compactSizeBytes, writeCompactSize } from './compact-size.ts'

/** The size of a block header. */
const HEADER_BYTES = 80
const SHORT_ID_BYTES = 6
/** The maximum number of transactions in a block. The limit exists because transaction indexes have 16 bits. */
const MAX_ITEMS = 65_536

/** Returns the encoded size of a BIP152 `cmpctblock`. A header of any size is accepted. */
export function compactBlockBytes({ header, shortIds, prefilled }: CompactForm): number {
  const count = shortIds.length / SHORT_ID_BYTES
  const items = prefilled.reduce((sum, { item }) => sum + item.length, 0)
  const indexes = differentials(prefilled.map(({ index }) => index)).reduce(
    (sum, differential) => sum + compactSizeBytes(differential),
    0,
  )
  const counts = compactSizeBytes(count) + compactSizeBytes(prefilled.length)
  return header.length + 8 + counts + shortIds.length + indexes + items
}

/**
 * Encodes a BIP152 `cmpctblock`: header, nonce, short ids and prefilled transactions with differentially encoded
 * indexes. Transactions are self-delimiting, so they have no length prefix.
 */
export function encodeCompactBlock(form: CompactForm): Uint8Array {
  const { header, nonce, shortIds, prefilled } = form
  const bytes = new Uint8Array(compactBlockBytes(form))
  bytes.set(header)
  new DataView(bytes.buffer).setBigUint64(header.length, nonce, true)
  let at = writeCompactSize(bytes, header.length + 8, shortIds.length / SHORT_ID_BYTES)
  bytes.set(shortIds, at)
  at = writeCompactSize(bytes, at + shortIds.length, prefilled.length)
  for (const [i, differential] of differentials(prefilled.map(({ index }) => index)).entries()) {
    const { item } = prefilled[i] as PrefilledItem
    at = writeCompactSize(bytes, at, differential)
    bytes.set(item, at)
    at += item.length
  }
  return bytes
}

/**
 * Decodes a `cmpctblock`.
 * @param itemBytes - Returns the length of the transaction at the start of the given bytes.
 * @throws WireError
 */
export function decodeCompactBlock(bytes: Uint8Array, itemBytes: (rest: Uint8Array) => number): CompactForm {
  const reader = new BytesReader(bytes)
  const [header, nonce] = [reader.take(HEADER_BYTES), reader.uint64()]
  const shortIds = reader.take(reader.compactSize(MAX_ITEMS) * SHORT_ID_BYTES)
  const count = reader.compactSize(MAX_ITEMS - shortIds.length / SHORT_ID_BYTES)
  const prefilled: PrefilledItem[] = []
  for (let last = -1; prefilled.length < count; ) {
    last = nextIndex(reader, last)
    const item = reader.take(itemBytes(bytes.subarray(reader.at)))
    prefilled.push({ index: last, item })
  }
  if (reader.remaining > 0)
    throw new WireError('ERR_BAD_PACKET', `${reader.remaining} unexpected bytes after the last transaction`)
  return { header, nonce, shortIds, prefilled }
}

/** Encodes the index list of a BIP152 `getblocktxn`: a count followed by differentially encoded indexes. */
export function encodeIndexes(indexes: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(indexesBytes(indexes))
  let at = writeCompactSize(bytes, 0, indexes.length)
  for (const differential of differentials(indexes)) at = writeCompactSize(bytes, at, differential)
  return bytes
}

/** Returns the size of the output of {@link encodeIndexes}. */
export function indexesBytes(indexes: readonly number[]): number {
  return differentials(indexes).reduce(
    (sum, differential) => sum + compactSizeBytes(differential),
    compactSizeBytes(indexes.length),
  )
}

/**
 * Decodes the output of {@link encodeIndexes}.
 * @throws WireError unless the input is an increasing list of 16-bit numbers
 */
export function decodeIndexes(bytes: Uint8Array): number[] {
  const reader = new BytesReader(bytes)
  const count = reader.compactSize(MAX_ITEMS)
  if (count > reader.remaining)
    throw new WireError('ERR_TRUNCATED', `${count} indexes do not fit into ${reader.remaining} bytes`)
  const indexes: number[] = []
  for (let last = -1; indexes.length < count; indexes.push(last)) last = nextIndex(reader, last)
  if (reader.remaining > 0)
    throw new WireError('ERR_BAD_PACKET', `${reader.remaining} unexpected bytes after the last index`)
  return indexes
}

/** Applies BIP152's differential encoding: each index minus the previous index, minus one. */
function differentials(indexes: readonly number[]): number[] {
  return indexes.map((index, i) => index - (indexes[i - 1] ?? -1) - 1)
}

function nextIndex(reader: BytesReader, last: number): number {
  const index = last + 1 + reader.compactSize(MAX_ITEMS)
  if (index >= MAX_ITEMS) throw new WireError('ERR_OUT_OF_RANGE', `index ${index} is out of range`)
  return index
}
