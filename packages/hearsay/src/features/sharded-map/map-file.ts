/** The format of the file in which a member saves its shards. See README.md. */
import { ByteReader, ByteWriter } from 'hearsay-common'
import type { FileHandle } from 'hearsay-common/io'
import { crc32 } from '../../codec/index.ts'
import { SHARD_COUNT } from '../../core/placement.ts'
import { type ClusterStamp, toStamp } from '../../node/startup/cluster-id.ts'
import { Clears } from './protocol/clears.ts'
import { MAX_SHARD_BYTES, MAX_TIME_US, ShardCopy } from './protocol/shard-copy.ts'

/** Includes the version of the format. */
const MAGIC = 'hearsay map 1'
/** Each block starts with its length and its checksum. An empty block ends the file. */
const BLOCK_HEADER_BYTES = 8
const BLOCK_BYTES = 256 * 1024
const MAX_BLOCK_BYTES = 16 * MAX_SHARD_BYTES

/** Some shards of a map. The times are on the ring's clock. */
export interface SavedShards {
  readonly shards: readonly (readonly [id: number, copy: ShardCopy])[]
  readonly savedAt: number
  readonly clears: Clears
}

/** The first block of a file. */
export interface MapFileHeader extends Pick<SavedShards, 'savedAt'> {
  readonly name: string
  readonly hadSeeds: boolean
  /** The TTLs count from its time. */
  readonly cluster: ClusterStamp
}

type SavedShard = SavedShards['shards'][number]

/** Yields a file in pieces. @param now - The header's time on the clock of the copies. */
export function* encodeMapFile(
  header: MapFileHeader,
  { shards, clears }: SavedShards,
  now: number,
): Generator<Uint8Array> {
  let block = new ByteWriter()
  block.text(MAGIC)
  block.text(JSON.stringify(header))
  clears.write(block)
  yield frame(block)
  block = new ByteWriter()
  for (const [id, copy] of shards) {
    block.integer(id)
    copy.write(block, now)
    if (block.length < BLOCK_BYTES) continue
    yield frame(block)
    block = new ByteWriter()
  }
  if (block.length > 0) yield frame(block)
  yield frame(new ByteWriter())
}

/**
 * Reads a whole file.
 * @param timeOf - Checks the header, and returns its time on the clock of the copies.
 * @throws If the file is damaged or incomplete.
 */
export async function readMapFile(
  file: FileHandle,
  timeOf: (header: MapFileHeader) => Promise<number>,
): Promise<SavedShards> {
  const shards: SavedShard[] = []
  let position = 0
  const read = async (length: number): Promise<Uint8Array> => {
    const bytes = length <= MAX_BLOCK_BYTES ? new Uint8Array(length) : undefined
    if (bytes === undefined || (await file.read(bytes, position)) < length) throw new Error('it is incomplete')
    position += length
    return bytes
  }
  const next = async (): Promise<ByteReader> => {
    const prefix = new DataView((await read(BLOCK_HEADER_BYTES)).buffer)
    const bytes = await read(prefix.getUint32(0))
    if (checksumOf(bytes) !== prefix.getUint32(4)) throw new Error('it is damaged')
    return new ByteReader(bytes)
  }
  const first = await next()
  const header = readHeader(first)
  const clears = Clears.read(first)
  const clock = { now: await timeOf(header), maxVersion: 2 * MAX_TIME_US, maxView: 2 ** 53 }
  for (let block = await next(); !block.isAtEnd; block = await next())
    while (!block.isAtEnd) shards.push([block.integer('a shard', 0, SHARD_COUNT - 1), ShardCopy.read(block, clock)])
  return { shards, savedAt: header.savedAt, clears }
}

function readHeader(block: ByteReader): MapFileHeader {
  if (block.text('the format') !== MAGIC) block.fail('it is from another version')
  const header = JSON.parse(block.text('the header')) as MapFileHeader
  if (toStamp(header.cluster) === undefined || !Number.isFinite(header.savedAt)) block.fail('the header is invalid')
  return header
}

function frame(block: ByteWriter): Uint8Array {
  const bytes = new Uint8Array(BLOCK_HEADER_BYTES + block.length)
  const prefix = new DataView(bytes.buffer)
  bytes.set(block.toBytes(), BLOCK_HEADER_BYTES)
  prefix.setUint32(0, block.length)
  prefix.setUint32(4, checksumOf(bytes.subarray(BLOCK_HEADER_BYTES)))
  return bytes
}

/** It is inverted, so that the zeros that a power failure can leave do not look like the end of the file. */
function checksumOf(bytes: Uint8Array): number {
  return ~crc32(bytes) >>> 0
}
