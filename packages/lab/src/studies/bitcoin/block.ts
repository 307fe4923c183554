import { createHash } from 'node:crypto'
import { BytesReader } from '../../protocols/bip152/compact-size.ts'

const HEADER_BYTES = 80
const MAX_BLOCK_BYTES = 4_000_000
/** The first bytes of the witness commitment, which is an output of the coinbase (BIP141). */
const COMMITMENT_PREFIX = Buffer.from('6a24aa21a9ed', 'hex')

/** A block in its relayed form: a header and serialized transactions. The first transaction is the coinbase. */
export interface Block {
  readonly header: Uint8Array
  readonly transactions: readonly Uint8Array[]
}

/** A parsed transaction. All byte arrays are views of the input. */
export interface Transaction {
  readonly bytes: Uint8Array
  /** The parts of the transaction that are hashed into its id: everything except the marker and the witnesses. */
  readonly idParts: readonly Uint8Array[]
  /** The coins that the transaction spends. Each is a transaction id and an output index. */
  readonly outpoints: readonly Uint8Array[]
  readonly outputs: readonly { readonly satoshis: number; readonly script: Uint8Array }[]
  /** One witness stack per input. Empty if the transaction has no witnesses. */
  readonly witnesses: readonly (readonly Uint8Array[])[]
}

/** Returns the double SHA-256 hash of the concatenated parts. */
function hash256(...parts: readonly Uint8Array[]): Buffer {
  const inner = createHash('sha256')
  for (const part of parts) inner.update(part)
  return createHash('sha256').update(inner.digest()).digest()
}

/** Parses a block in the wire format. @throws Error with the byte offset, if it is malformed */
export function parseBlock(bytes: Uint8Array): Block {
  return parseAll(bytes, (reader, source) => ({
    header: reader.take(HEADER_BYTES),
    transactions: readList(reader, () => readTransaction(reader, source).bytes),
  }))
}

/**
 * Parses a transaction with or without witnesses (BIP144). @throws Error if the transaction is malformed. The message
 * gives the byte offset.
 */
export function parseTransaction(bytes: Uint8Array): Transaction {
  return parseAll(bytes, readTransaction)
}

/**
 * Returns the Merkle root of a non-empty list of hashes. If a level has an odd number of hashes, the last is paired
 * with itself.
 */
function merkleRoot(hashes: readonly Buffer[]): Buffer {
  if (hashes.length <= 1) return hashes[0] ?? Buffer.alloc(32)
  const left = hashes.filter((_, i) => i % 2 === 0)
  return merkleRoot(left.map((hash, i) => hash256(hash, hashes[2 * i + 1] ?? hash)))
}

/** Returns the Merkle root of the transactions' ids. */
export function transactionRoot(transactions: readonly Uint8Array[]): Buffer {
  return merkleRoot(transactions.map((bytes) => hash256(...parseTransaction(bytes).idParts)))
}

/**
 * Returns the witness commitment, which is an output script in the coinbase transaction. The commitment covers the
 * witnesses of the block's other transactions.
 */
export function witnessCommitment(transactions: readonly Uint8Array[], reserved: Uint8Array): Buffer {
  const root = merkleRoot([Buffer.alloc(32), ...transactions.map((bytes) => hash256(bytes))])
  return Buffer.concat([COMMITMENT_PREFIX, hash256(root, reserved)])
}

/** Returns whether a header declares `bits` as its difficulty and has a hash that meets this difficulty. */
export function hasProofOfWork(header: Uint8Array, bits: number): boolean {
  if (header.length !== HEADER_BYTES || Buffer.from(header).readUInt32LE(72) !== bits) return false
  const target = BigInt(bits & 0x7fffff) << BigInt(8 * ((bits >>> 24) - 3))
  return BigInt(`0x${hash256(header).reverse().toString('hex')}`) <= target
}

/** @throws Error if the transactions do not match the hashes in the header and the coinbase */
export function verifyBlock({ header, transactions }: Block): void {
  const parsed = transactions.map(parseTransaction)
  const ids = parsed.map(({ idParts }) => hash256(...idParts))
  if (!merkleRoot(ids).equals(header.subarray(36, 68))) throw new Error('the transactions do not match the Merkle root')
  // Repeating the last transactions leaves the root unchanged (CVE-2012-2459).
  if (new Set(ids.map((id) => id.toString('latin1'))).size < ids.length) throw new Error('a transaction is repeated')
  if (parsed.every(({ witnesses }) => witnesses.length === 0)) return
  const commitment = parsed[0]?.outputs.findLast(({ script }) => COMMITMENT_PREFIX.equals(script.subarray(0, 6)))
  const expected = witnessCommitment(transactions.slice(1), parsed[0]?.witnesses[0]?.[0] ?? new Uint8Array())
  if (commitment === undefined || !expected.equals(commitment.script.subarray(0, expected.length)))
    throw new Error('the witnesses do not match the commitment in the coinbase')
}

function parseAll<T>(bytes: Uint8Array, read: (reader: BytesReader, source: Buffer) => T): T {
  const source = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length) // its slices are views, not copies
  const reader = new BytesReader(source)
  try {
    const value = read(reader, source)
    if (reader.remaining > 0) throw new Error(`${reader.remaining} unexpected bytes follow`)
    return value
  } catch (cause) {
    throw new Error(`at byte ${reader.at}: ${(cause as Error).message}`, { cause })
  }
}

function readTransaction(reader: BytesReader, source: Buffer): Transaction {
  const readScript = (): Uint8Array => reader.take(reader.compactSize(MAX_BLOCK_BYTES))
  const start = reader.at
  const version = reader.take(4)
  const hasWitnesses = source[reader.at] === 0
  if (hasWitnesses && reader.take(2)[1] !== 1) throw new Error('unknown transaction flag')
  const bodyStart = reader.at
  const outpoints = readList(reader, () => {
    const outpoint = reader.take(36)
    readScript()
    reader.take(4) // the sequence number
    return outpoint
  })
  const outputs = readList(reader, () => ({ satoshis: Number(reader.uint64()), script: readScript() }))
  const body = source.subarray(bodyStart, reader.at)
  const witnesses = hasWitnesses ? outpoints.map(() => readList(reader, readScript)) : []
  const idParts = [version, body, reader.take(4)]
  return { bytes: source.subarray(start, reader.at), idParts, outpoints, outputs, witnesses }
}

function readList<T>(reader: BytesReader, readItem: () => T): T[] {
  return Array.from({ length: reader.compactSize(reader.remaining) }, readItem)
}
