import { decodeUtf8, utf8Length, writeUtf8 } from '../../../base/utf8.ts'
import { varintLength, VarintReader, writeVarint } from '../../../base/varint.ts'

/** One post of one author: where it stands in what the author has published on a topic. */
export interface PostRef {
  /**
   * The author on this topic, drawn by chance when it publishes for the first time: a node that is started again is
   * another author.
   */
  readonly origin: number
  /** Counts up from 1. */
  readonly sequence: number
}

/** What all posts of an origin have in common. */
export interface Origin {
  readonly topic: string
  /** The author's name. */
  readonly author: string
}

/** What is published: bytes, with what repair and order need to know of them. */
export interface Post extends PostRef, Origin {
  /**
   * The least number that was published so lately that who does not know the author waits for it; 0 if nobody waits for
   * this post either: it is never repaired.
   */
  readonly floor: number
  /** Posts of others on the topic that the author had been given before: to be delivered first, if order is causal. */
  readonly after: readonly PostRef[]
  readonly body: Uint8Array
}

/** Bytes that a topic may have in UTF-8. Our choice, that of names of members. */
export const MAX_TOPIC_BYTES = 128
const MAX_AUTHOR_BYTES = 128
/** Posts that one may name as those before it. */
export const MAX_AFTER = 512
const VERSION = 1

/** What most posts name. */
const NOTHING: readonly PostRef[] = []

/**
 * The post in bytes. All integers are varints: version 1; origin, sequence, how many numbers lie between the floor and
 * it; how many posts come before, and of each origin and sequence; topic and author, each after its length; the body.
 */
export function encodePost(post: Post): Uint8Array {
  const numbers = [VERSION, post.origin, post.sequence, post.sequence - post.floor, post.after.length]
  for (const { origin, sequence } of post.after) numbers.push(origin, sequence)
  let size = textSize(post.topic) + textSize(post.author) + post.body.length
  for (const number of numbers) size += varintLength(number)
  const bytes = new Uint8Array(size)
  let at = 0
  for (const number of numbers) at = writeVarint(number, bytes, at)
  at = writeText(post.topic, bytes, at)
  at = writeText(post.author, bytes, at)
  bytes.set(post.body, at)
  return bytes
}

/**
 * The post of bytes, or undefined if they are none. The body is not copied.
 * @param known what is known of an origin: then the post does not say it anew
 */
export function decodePost(bytes: Uint8Array, known?: (origin: number) => Origin | undefined): Post | undefined {
  const reader = new VarintReader(bytes)
  if (reader.next() !== VERSION) return undefined
  const origin = reader.next()
  const sequence = reader.next()
  const floor = sequence - reader.next()
  const after = readRefs(reader)
  if (after === undefined || !(floor >= 0)) return undefined
  const { topic, author } = readOrigin(reader, known?.(origin))
  if (topic === undefined || author === undefined) return undefined
  return { topic, author, origin, sequence, floor, after, body: reader.rest() }
}

function readRefs(reader: VarintReader): readonly PostRef[] | undefined {
  const count = reader.next()
  if (count === 0) return NOTHING
  if (!(count <= MAX_AFTER)) return undefined
  const refs = Array.from({ length: count }, () => ({ origin: reader.next(), sequence: reader.next() }))
  return Number.isNaN(reader.at) ? undefined : refs
}

/** Text that is known is passed over: to read it takes longer than all the rest. */
function readOrigin(
  reader: VarintReader,
  known: Origin | undefined,
): { readonly [K in keyof Origin]?: string | undefined } {
  if (known === undefined) {
    return { topic: readText(reader, MAX_TOPIC_BYTES), author: readText(reader, MAX_AUTHOR_BYTES) }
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

function readText(reader: VarintReader, most: number): string | undefined {
  const length = reader.next()
  const bytes = length <= most ? reader.take(length) : undefined
  return bytes === undefined ? undefined : decodeUtf8(bytes)
}
