import { decodeUtf8, WireError } from 'hearsay-common'
import { isArray, isMap, MsgpackReader } from 'hearsay-common/msgpack'
import { readTrailer, withoutTrailer } from '../../../packages/hearsay/src/node/metadata.ts'
import type { NativeLayouts } from './native-layout.ts'
import type { Encoding, Length, NumericField } from './numeric-fields.ts'

/** The fields of a stream's header that give the size of what follows the member rows. */
const TAIL_LENGTHS = ['UserStateLen', 'UserMsgLen']
/** Byte strings that are a list of numbers, and the longest other one that is taken for a number. */
const BYTE_LISTS = ['Vsn', 'Addr']
const MAX_INTEGER_BYTES = 4
/** Later items of an array share the paths of the first ones. */
const MAX_ITEMS = 8

/**
 * Returns the numeric fields of a memberlist or Serf message: type bytes and msgpack values, whose byte strings may
 * hold more of the same, or a member's metadata.
 */
export function msgpackFields(bytes: Uint8Array, native: NativeLayouts): NumericField[] {
  const fields: NumericField[] = []
  const add = (path: string, encoding: Encoding, start: number, end: number, within: readonly Length[]) => {
    fields.push({ path, encoding, start, end, within })
    return fields.at(-1) as NumericField
  }
  let tail: Length | undefined

  function sequence(start: number, end: number, path: string, within: readonly Length[]): void {
    const reader = new MsgpackReader().reset(bytes, start, end)
    for (let index = 0; reader.remaining > 0; index++) {
      const isInTail = path === '' && tail !== undefined && reader.at >= end - tail.value
      const lengths = isInTail && tail !== undefined ? [tail] : within
      if (isMap(reader.peek())) value(reader, `${path}/${isInTail ? 'tail' : index % MAX_ITEMS}`, lengths)
      else add(`${path}/${isInTail ? 'tail' : index}:type`, 'fixed', reader.at, ++reader.at, lengths)
    }
  }

  /** A byte string may only look like msgpack, and a message may be an earlier input that has come back as gossip. */
  function sequenceIfValid(start: number, end: number, path: string, within: readonly Length[]): void {
    const count = fields.length
    try {
      sequence(start, end, path, within)
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      fields.length = count
    }
  }

  function value(reader: MsgpackReader, path: string, within: readonly Length[], key = ''): void {
    const start = reader.at
    const lead = reader.peek()
    if (isMap(lead)) {
      const count = reader.mapHeader()
      add(path, 'map-length', start, reader.at, within)
      for (let i = 0; i < count; i++) {
        const name = decodeUtf8(reader.take(reader.rawHeader()))
        value(reader, `${path}.${name}`, within, name)
      }
    } else if (isArray(lead)) {
      const count = reader.arrayHeader()
      add(path, 'array-length', start, reader.at, within)
      for (let i = 0; i < count; i++) value(reader, `${path}[${i % MAX_ITEMS}]`, within)
    } else if ((lead >= 0xa0 && lead < 0xc0) || [0xc4, 0xc5, 0xc6, 0xd9, 0xda, 0xdb].includes(lead)) {
      const size = reader.rawHeader()
      const field = add(path, 'raw-length', start, reader.at, within)
      byteString(reader.at, (reader.at += size), path, [...within, { field, value: size }], key)
    } else {
      reader.skip()
      if ([0xc0, 0xc2, 0xc3].includes(lead)) return // nil, false and true
      const field = add(path, 'msgpack', start, reader.at, within)
      if (TAIL_LENGTHS.includes(key)) tail = { field, value: new MsgpackReader().reset(bytes, start).int() }
    }
  }

  function byteString(start: number, end: number, path: string, within: readonly Length[], key: string): void {
    const content = bytes.subarray(start, end)
    const trailer = key === 'Meta' ? readTrailer(content) : undefined
    if (trailer !== undefined) {
      const from = start + trailer.protocols.byteOffset - content.byteOffset
      const to = from + trailer.protocols.length
      const tagsEnd = start + withoutTrailer(content).length
      sequenceIfValid(start, tagsEnd, path, within)
      add(`${path}/instance`, 'fixed', tagsEnd, from, within)
      const field = add(`${path}/length`, 'fixed', to, to + 1, within)
      // this length follows what it covers, so it is not corrected: the fields inside keep their width or break it
      fields.push(
        ...native
          .nestedFields(bytes, from, to, 'protocols', field.within)
          .map((one) => ({ ...one, path: path + one.path })),
      )
    } else if (BYTE_LISTS.includes(key)) {
      for (let at = start; at < end; at++) add(`${path}[${at - start}]`, 'fixed', at, at + 1, within)
    } else if (isMap(content[1] ?? 0)) {
      sequenceIfValid(start, end, path, within)
    } else if (key === 'Payload' && end > start && end - start <= MAX_INTEGER_BYTES)
      add(`${path}/${end - start}`, 'fixed', start, end, within)
  }

  sequenceIfValid(0, bytes.length, '', [])
  return fields
}
