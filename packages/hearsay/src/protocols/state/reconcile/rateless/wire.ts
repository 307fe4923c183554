import type { ByteReader } from '../../encoding/byte-reader.ts'
import type { ByteWriter } from '../../encoding/byte-writer.ts'
import { bytesToWords, wordsToBytes } from '../words.ts'
import { CodedSymbols } from './coded-symbols.ts'

/** The first byte of each request. */
export const RATELESS_TAG = 3
/** More items than any set has. */
const MAX_ITEMS = 0x7fffffff

/** How many items are expected in a coded symbol: only what differs from it is written, mostly one byte. */
function expectedCount(size: number, at: number): number {
  return Math.round((2 * size) / (at + 2))
}

/** Coded symbols whose first is at place `from` of all. */
export function writeSymbols(out: ByteWriter, symbols: CodedSymbols, from: number, size: number): void {
  for (let i = 0; i < symbols.length; i++) {
    out.raw(wordsToBytes(symbols.sum(i)))
    out.raw(hashBytes(symbols, i))
    const unexpected = symbols.count(i) - expectedCount(size, from + i)
    out.integer(unexpected < 0 ? -2 * unexpected - 1 : 2 * unexpected)
  }
}

/** The hash of one coded symbol. */
export function hashBytes(symbols: CodedSymbols, at: number): Uint8Array {
  return wordsToBytes([symbols.hashLow(at), symbols.hashHigh(at)])
}

/** How many items a set has. @throws DecodeError */
export function readSize(reader: ByteReader): number {
  return reader.integer('the number of items', 0, MAX_ITEMS)
}

/** Reads what {@link writeSymbols} wrote, to the end. @throws DecodeError unless they are whole and at most `most` */
export function readSymbols(reader: ByteReader, width: number, from: number, size: number, most: number): CodedSymbols {
  const symbols = new CodedSymbols(width)
  for (let at = 0; !reader.isAtEnd; at++) {
    if (at === most) reader.refuse(`there are more than the ${most} coded symbols that were asked for`)
    const words = bytesToWords(reader.raw('a coded symbol', 4 * width + 8))
    const unexpected = reader.integer('a count of items', 0, 2 * MAX_ITEMS)
    const count = expectedCount(size, from + at) + (unexpected % 2 === 1 ? -(unexpected + 1) / 2 : unexpected / 2)
    symbols.extend(at + 1)
    symbols.toggle(at, { words, low: words[width] as number, high: words[width + 1] as number }, count)
  }
  return symbols
}
