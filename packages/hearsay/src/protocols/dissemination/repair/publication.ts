import { Slab } from '../../../base/slab.ts'
import { decodeUtf8, encodeUtf8, utf8Length, writeUtf8 } from '../../../base/utf8.ts'
import { varintLength, VarintReader, writeVarint } from '../../../base/varint.ts'

/** Identifies a publication by its position in a publisher's sequence on a topic. */
export interface PublicationRef {
  /**
   * A random id for the publisher on this topic, chosen when it first publishes. A restarted node gets a new origin.
   */
  readonly origin: number
  /** Starts at 1. */
  readonly sequence: number
}

/** The fields shared by all publications of an origin. */
export interface Origin {
  readonly topic: string
  /** The publisher's node name. */
  readonly publisher: string
}

/** A published message with the metadata needed for repair and ordering. */
export interface Publication extends PublicationRef, Origin {
  /**
   * The lowest sequence number that is recent enough for a node new to this publisher to request it. 0 marks a
   * best-effort publication, which is never repaired.
   */
  readonly floor: number
  /** Causal dependencies: other publishers' messages on the topic that this publisher had already received. */
  readonly after: readonly PublicationRef[]
  readonly body: Uint8Array
}

/** Maximum length of a topic name in UTF-8 bytes, the same as for member names. */
export const MAX_TOPIC_BYTES = 128
const MAX_PUBLISHER_BYTES = 128
/** Maximum number of causal dependencies in one publication. */
export const MAX_DEPENDENCIES = 512
const VERSION = 1
const slab = new Slab()

/** Shared by the majority of publications, which have no dependencies. */
const NO_DEPENDENCIES: readonly PublicationRef[] = []

/**
 * Encodes a publication. All integers are varints. Layout: version (1), origin, sequence, sequence minus floor,
 * dependency count, origin and sequence of each dependency, length-prefixed topic, length-prefixed publisher, body.
 */
export function encodePublication(publication: Publication): Uint8Array {
  const numbers = [
    VERSION,
    publication.origin,
    publication.sequence,
    publication.sequence - publication.floor,
    publication.after.length,
  ]
  for (const { origin, sequence } of publication.after) numbers.push(origin, sequence)
  let size = textSize(publication.topic) + textSize(publication.publisher) + publication.body.length
  for (const number of numbers) size += varintLength(number)
  const bytes = slab.allocate(size)
  let at = 0
  for (const number of numbers) at = writeVarint(number, bytes, at)
  at = writeText(publication.topic, bytes, at)
  at = writeText(publication.publisher, bytes, at)
  bytes.set(publication.body, at)
  return bytes
}

/**
 * Decodes a publication, or returns `undefined` if the bytes are malformed. The body is not copied.
 *
 * @param known - Looks up the topic and publisher of a known origin, so that they need not be decoded again.
 */
export function decodePublication(
  bytes: Uint8Array,
  known?: (origin: number) => Origin | undefined,
): Publication | undefined {
  const reader = new VarintReader(bytes)
  if (reader.next() !== VERSION) return undefined
  const origin = reader.next()
  const sequence = reader.next()
  const floor = sequence - reader.next()
  const after = readRefs(reader)
  if (after === undefined || !(floor >= 0)) return undefined
  const { topic, publisher } = readOrigin(reader, known?.(origin))
  if (topic === undefined || publisher === undefined) return undefined
  return { topic, publisher, origin, sequence, floor, after, body: reader.rest() }
}

function readRefs(reader: VarintReader): readonly PublicationRef[] | undefined {
  const count = reader.next()
  if (count === 0) return NO_DEPENDENCIES
  if (!(count <= MAX_DEPENDENCIES)) return undefined
  const refs = Array.from({ length: count }, () => ({ origin: reader.next(), sequence: reader.next() }))
  return Number.isNaN(reader.at) ? undefined : refs
}

/** Skips the strings of a known origin: decoding them takes longer than all the other fields together. */
function readOrigin(
  reader: VarintReader,
  known: Origin | undefined,
): { readonly [K in keyof Origin]?: string | undefined } {
  if (known === undefined) {
    return { topic: readText(reader, MAX_TOPIC_BYTES), publisher: readText(reader, MAX_PUBLISHER_BYTES) }
  }
  reader.skip(reader.next())
  reader.skip(reader.next())
  return Number.isNaN(reader.at) ? {} : known
}

function writeText(text: string, bytes: Uint8Array, at: number): number {
  return writeUtf8(text, bytes, writeVarint(utf8Length(text), bytes, at))
}

function textSize(text: string): number {
  const length = utf8Length(text)
  return varintLength(length) + length
}

function readText(reader: VarintReader, maxBytes: number): string | undefined {
  const length = reader.next()
  const bytes = length <= maxBytes ? reader.take(length) : undefined
  return bytes === undefined ? undefined : decodeUtf8(bytes)
}

/** Returns a small non-negative hash of a topic name, which selects the topic's send queue. */
export function hashTopic(topic: string): number {
  const bytes = encodeUtf8(topic)
  return hashRange(bytes, 0, bytes.length)
}

/** Returns {@link hashTopic} for the topic of an encoded publication without decoding it, or 0 if it is malformed. */
export function hashTopicOf(bytes: Uint8Array): number {
  const reader = new VarintReader(bytes)
  for (let field = 0; field < 4; field++) reader.next()
  const dependencies = reader.next()
  if (!(dependencies <= MAX_DEPENDENCIES)) return 0
  for (let field = 0; field < 2 * dependencies; field++) reader.next()
  const length = reader.next()
  return length <= MAX_TOPIC_BYTES ? hashRange(bytes, reader.at, reader.at + length) : 0
}

/** FNV-1a, folded to 16 bits. */
function hashRange(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c9dc5 | 0
  for (let at = start; at < end; at++) hash = Math.imul(hash ^ (bytes[at] ?? 0), 0x01000193)
  return (hash ^ (hash >>> 16)) & 0xffff
}
