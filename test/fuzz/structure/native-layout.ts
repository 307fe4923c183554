import { VarintReader } from 'hearsay-common'
import type { PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { Addresses } from '../../../packages/hearsay/src/core/fields.ts'
import { type Protocol, readMessage } from '../../../packages/hearsay/src/core/protocol.ts'
import { intercept } from './intercept.ts'
import type { Encoding, Length, NumericField } from './numeric-fields.ts'

/** One call of a `VarintReader`. `site` identifies the code that made it. */
type Step =
  | { readonly kind: 'varint' | 'prefixed' | 'rest'; readonly site: string }
  | { readonly kind: 'fixed'; readonly site: string; readonly size: number; readonly parts: Part[] }

/** A number that a decoder has read from a fixed-size value through a `DataView`. */
interface Part {
  readonly offset: number
  readonly size: number
  readonly encoding: Encoding
}

/** The outcome of decoding one byte string. */
type Shape = Step[]

interface ReaderState {
  readonly shape: Shape | undefined
  /** The varint that the last step has read, or -1. */
  lastValue: number
  /** The position at which that varint starts. */
  lastAt: number
}

/** How many fields of one call site count as different. A record reads all of its fields from one site. */
const MAX_FIELDS_PER_SITE = 8
const STACK_DEPTH = 5
/** Frames and whole messages are not nested in anything, and watching them would be slow. */
const TRANSPORT_FILES = /^(?:session|receive-queues|datagrams|protocol:\d+<transport):/
const NO_ADDRESSES: Addresses = { peerAt: () => 0 as PeerId, addressOf: () => ({ ip: new Uint8Array(4), port: 0 }) }

/**
 * Finds the numbers in hearsay's own formats, which do not describe themselves, by watching the real decoders read
 * them. New protocols, fields and nested formats are therefore covered without a change to the fuzzer.
 */
export class NativeLayouts {
  /** The shapes of the byte strings that nodes have decoded, by content. */
  readonly #byContent = new Map<string, Shape>()
  /** The shapes that have been seen in each bytes field, for content that no node has decoded yet. */
  readonly #byPath = new Map<string, Set<Shape>>()

  /** Records all decoding in this process until the returned function is called. */
  watch(): () => void {
    return watchDecoders((bytes) => {
      const key = keyOf(bytes)
      if (this.#byContent.has(key) || TRANSPORT_FILES.test(callSite())) return undefined
      const shape: Shape = []
      this.#byContent.set(key, shape)
      return shape
    })
  }

  /** Returns the numeric fields of a protocol's message, which starts with its tag. */
  fieldsOf(bytes: Uint8Array, protocol: Protocol): NumericField[] {
    const shape: Shape = []
    const unused = [shape]
    const stop = watchDecoders(() => unused.pop())
    try {
      readMessage(new VarintReader(bytes), protocol, NO_ADDRESSES)
    } finally {
      stop()
    }
    if (!fits(shape, bytes, 0, bytes.length)) throw new Error(`cannot follow the codec of ${protocol.name}`)
    return this.#apply(shape, bytes, 0, bytes.length, '', []) ?? []
  }

  /** Returns the numeric fields of the byte string at `[start, end)`, or none if it is opaque. */
  nestedFields(bytes: Uint8Array, start: number, end: number, path: string, within: readonly Length[]): NumericField[] {
    const known = this.#byContent.get(keyOf(bytes.subarray(start, end)))
    if (known !== undefined) this.#byPath.set(path, (this.#byPath.get(path) ?? new Set()).add(known))
    for (const shape of known === undefined ? (this.#byPath.get(path) ?? []) : [known]) {
      const fields = this.#apply(shape, bytes, start, end, path, within)
      if (fields !== undefined && (known !== undefined || fits(shape, bytes, start, end))) return fields
    }
    return []
  }

  #apply(shape: Shape, bytes: Uint8Array, from: number, to: number, parent: string, within: readonly Length[]) {
    if (parent !== '' && !fits(shape, bytes, from, to, true)) return undefined
    const reader = new VarintReader(bytes, from, to)
    const fields: NumericField[] = []
    const counts = new Map<string, number>()
    for (const step of shape) {
      const count = counts.get(step.site) ?? 0
      counts.set(step.site, count + 1)
      const path = `${parent}/${step.site}#${count % MAX_FIELDS_PER_SITE}`
      const start = reader.at
      const value = perform(step, reader)
      if (step.kind === 'fixed') {
        const whole = step.size <= 2 ? [{ offset: 0, size: step.size, encoding: 'fixed' } as const] : []
        for (const { offset, size, encoding } of step.parts.length > 0 ? step.parts : whole)
          fields.push({
            path: `${path}+${offset}`,
            encoding,
            start: start + offset,
            end: start + offset + size,
            within,
          })
      } else if (step.kind === 'rest') {
        if (start > from) fields.push(...this.nestedFields(bytes, start, to, path, within))
      } else {
        const end = step.kind === 'prefixed' ? reader.at - value : reader.at
        const field = { path, encoding: 'varint', start, end, within } as const
        fields.push(field)
        if (end < reader.at)
          fields.push(...this.nestedFields(bytes, end, reader.at, path, [...within, { field, value }]))
      }
    }
    return fields
  }
}

/** Returns a valid message with a tag that no node has sent: every number is 1, and every list has one item. */
export function inventMessage(protocol: Protocol, tag: number): Uint8Array | undefined {
  for (let length = 1; length < 512; length++) {
    const bytes = new Uint8Array(length).fill(1)
    bytes[0] = tag
    try {
      readMessage(new VarintReader(bytes), protocol, NO_ADDRESSES)
      return bytes
    } catch {
      // truncated
    }
  }
  return undefined
}

/** Repeats a step, and returns the varint that it has read, if any. */
function perform(step: Step, reader: VarintReader): number {
  const value = step.kind === 'varint' || step.kind === 'prefixed' ? reader.next() : 0
  if (step.kind === 'prefixed') reader.skip(value)
  else if (step.kind === 'fixed') reader.skip(step.size)
  else if (step.kind === 'rest' && !Number.isNaN(reader.at)) reader.rest()
  return value
}

function fits(shape: Shape, bytes: Uint8Array, start: number, end: number, mayEndEarly = false): boolean {
  const reader = new VarintReader(bytes, start, end)
  for (const step of shape) perform(step, reader)
  return mayEndEarly ? reader.at <= end : reader.isAtEnd
}

/**
 * Records the steps of readers, until the returned function is called.
 * @param shapeFor - Returns the shape that the steps are appended to, or `undefined` to ignore the reader.
 */
function watchDecoders(shapeFor: (bytes: Uint8Array) => Shape | undefined): () => void {
  const { prototype } = VarintReader
  const rest = Reflect.get(prototype, 'rest')
  const readers = new WeakMap<VarintReader, ReaderState>()
  let lastTaken: { bytes: Uint8Array; parts: Part[] } | undefined
  const stateOf = (reader: VarintReader): ReaderState => {
    let state = readers.get(reader)
    if (state === undefined) {
      const { at } = reader
      state = { shape: at === 0 ? shapeFor(rest.call(reader)) : undefined, lastValue: -1, lastAt: -1 }
      readers.set(reader, state)
      reader.at = at
    }
    return state
  }
  const onBytes = (reader: VarintReader, size: number): Part[] => {
    const state = stateOf(reader)
    const parts: Part[] = []
    // a single byte after the number 1 is taken for a string, which at worst hides that byte from the fuzzer
    if (state.lastValue === size) state.shape?.push({ kind: 'prefixed', site: (state.shape.pop() as Step).site })
    else state.shape?.push({ kind: 'fixed', site: callSite(), size, parts })
    state.lastValue = -1
    return parts
  }
  const onPart = (view: DataView, at: number, size: number, encoding: Encoding): void => {
    if (lastTaken === undefined || view.buffer !== lastTaken.bytes.buffer) return
    const offset = view.byteOffset + at - lastTaken.bytes.byteOffset
    if (offset >= 0 && offset + size <= lastTaken.bytes.length) lastTaken.parts.push({ offset, size, encoding })
  }
  const undos = [
    intercept(prototype, 'next', (reader, next) => {
      const state = stateOf(reader)
      if (reader.at === state.lastAt) state.shape?.pop() // the decoder has only peeked at the previous one
      state.lastAt = reader.at
      state.shape?.push({ kind: 'varint', site: callSite() })
      return (state.lastValue = next())
    }),
    intercept(prototype, 'byte', (reader, byte) => {
      stateOf(reader).lastValue = -1
      onBytes(reader, 1)
      return byte()
    }),
    intercept(prototype, 'take', (reader, take, size) => {
      const parts = onBytes(reader, size)
      const bytes = take(size)
      lastTaken = bytes && { bytes, parts }
      return bytes
    }),
    intercept(prototype, 'skip', (reader, skip, size) => (onBytes(reader, size), skip(size))),
    intercept(prototype, 'skipIf', (reader, skipIf, bytes) => {
      const isSkipped = skipIf(bytes)
      if (isSkipped) onBytes(reader, bytes.length)
      return isSkipped
    }),
    intercept(prototype, 'rest', (reader, original) => {
      stateOf(reader).shape?.push({ kind: 'rest', site: callSite() })
      return original()
    }),
    intercept(DataView.prototype, 'getUint16', (view, get, at, le) => (onPart(view, at, 2, 'fixed'), get(at, le))),
    intercept(DataView.prototype, 'getUint32', (view, get, at, le) => (onPart(view, at, 4, 'fixed'), get(at, le))),
    intercept(DataView.prototype, 'getBigUint64', (view, get, at, le) => (onPart(view, at, 8, 'fixed'), get(at, le))),
    intercept(DataView.prototype, 'getFloat64', (view, get, at, le) => (onPart(view, at, 8, 'double'), get(at, le))),
  ]
  return () => {
    for (const undo of undos.toReversed()) undo()
  }
}

/** Returns the innermost frames of the decoder that is running, such as `byte-reader:30<record:88`. */
function callSite(): string {
  const { stackTraceLimit } = Error
  const prepareStackTrace = Reflect.get(Error, 'prepareStackTrace')
  const holder: { stack?: NodeJS.CallSite[] } = {}
  Error.stackTraceLimit = STACK_DEPTH + 5 // the fuzzer's own frames come first
  Error.prepareStackTrace = (_, frames) => frames
  Error.captureStackTrace(holder, callSite)
  const frames = holder.stack ?? []
  Object.assign(Error, { prepareStackTrace, stackTraceLimit })
  const names: string[] = []
  for (const frame of frames) {
    const file = frame.getFileName() ?? ''
    if (file.includes('packages')) names.push(`${file.slice(file.lastIndexOf('/') + 1, -3)}:${frame.getLineNumber()}`)
  }
  return names.slice(0, STACK_DEPTH).join('<')
}

function keyOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1')
}
