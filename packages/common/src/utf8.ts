import { decodeLatin1 } from './latin1.ts'
import { flatString } from './flat-string.ts'

/**
 * Lossless UTF-8 conversion. Names from Go peers may contain invalid bytes. Each invalid byte is decoded as a lone
 * surrogate (U+DC80…U+DCFF), and is encoded back to the same byte.
 */

/** A long text is decoded in parts, because one array for all of it would block the event loop. */
const MAX_UNITS = 2048

/** Decodes `bytes[start, end)`. */
export function decodeUtf8(bytes: Uint8Array, start = 0, end: number = bytes.length): string {
  let asciiEnd = start
  while (asciiEnd < end && (bytes[asciiEnd] as number) < 0x80) asciiEnd++
  if (asciiEnd === end) return decodeLatin1(bytes, start, end)
  let units: number[] = []
  let text = ''
  let at = start
  while (at < end) {
    if (units.length >= MAX_UNITS) {
      text += flatString(units)
      units = []
    }
    const lead = bytes[at] as number
    if (lead < 0x80) {
      units.push(lead)
      at++
      continue
    }
    const length = sequenceLength(bytes, at, end)
    if (length === 0) units.push(0xdc00 + lead)
    else pushPoint(units, codePointAt(bytes, at, length))
    at += length || 1
  }
  return text + flatString(units)
}

/** Returns the number of bytes that {@link writeUtf8} writes for `text`. */
export function utf8Length(text: string, isWtf8 = false): number {
  let length = 0
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    if (unit < 0x80) length++
    else if (unit < 0x800) length += 2
    else if (isEscapedByte(unit) && !isWtf8) length++
    else if (isPair(text, i)) {
      length += 4
      i++
    } else length += 3
  }
  return length
}

/** Writes `text` at `offset` and returns the offset just past it. For `isWtf8`, see {@link encodeWtf8}. */
export function writeUtf8(text: string, into: Uint8Array, offset: number, isWtf8 = false): number {
  let at = offset
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    if (unit < 0x80) into[at++] = unit
    else if (unit < 0x800) {
      into[at++] = 0xc0 | (unit >> 6)
      into[at++] = 0x80 | (unit & 63)
    } else if (isPair(text, i)) {
      const point = 0x10000 + ((unit & 0x3ff) << 10) + (text.charCodeAt(++i) & 0x3ff)
      into[at++] = 0xf0 | (point >> 18)
      into[at++] = 0x80 | ((point >> 12) & 63)
      into[at++] = 0x80 | ((point >> 6) & 63)
      into[at++] = 0x80 | (point & 63)
    } else if (isEscapedByte(unit) && !isWtf8) into[at++] = unit & 0xff
    else {
      into[at++] = 0xe0 | (unit >> 12)
      into[at++] = 0x80 | ((unit >> 6) & 63)
      into[at++] = 0x80 | (unit & 63)
    }
  }
  return at
}

/** Encodes `text` into a new byte array. */
export function encodeUtf8(text: string): Uint8Array {
  const bytes = new Uint8Array(utf8Length(text))
  writeUtf8(text, bytes, 0)
  return bytes
}

/**
 * Encodes `text` as WTF-8: UTF-8 in which every lone surrogate takes three bytes, like other code points of its size.
 * It preserves every string, whereas {@link encodeUtf8} preserves the bytes of Go peers. Use it for values.
 */
export function encodeWtf8(text: string): Uint8Array {
  const bytes = new Uint8Array(utf8Length(text, true))
  writeUtf8(text, bytes, 0, true)
  return bytes
}

/**
 * Decodes the result of {@link encodeWtf8}. It is slower than `utf8`, so try that decoder first.
 * @param utf8 - Decodes the parts between the surrogates, and decides what happens to invalid bytes.
 */
export function decodeWtf8(bytes: Uint8Array, utf8: { decode(bytes: Uint8Array): string }): string {
  let text = ''
  let start = 0
  for (let at = 0; at + 2 < bytes.length; at++) {
    if (bytes[at] !== 0xed) continue
    if (((bytes[at + 1] as number) & 0xe0) !== 0xa0 || ((bytes[at + 2] as number) & 0xc0) !== 0x80) continue
    if (at > start) text += utf8.decode(bytes.subarray(start, at))
    text += String.fromCharCode(codePointAt(bytes, at, 3))
    start = at + 3
  }
  return text + utf8.decode(bytes.subarray(start))
}

/** Returns whether `text` contains an unpaired surrogate. Such a string may change when it is encoded and decoded. */
export function hasLoneSurrogate(text: string): boolean {
  return !text.isWellFormed()
}

function isEscapedByte(unit: number): boolean {
  return unit >= 0xdc80 && unit <= 0xdcff
}

function isPair(text: string, i: number): boolean {
  const unit = text.charCodeAt(i)
  if (unit < 0xd800 || unit > 0xdbff || i + 1 >= text.length) return false
  const low = text.charCodeAt(i + 1)
  return low >= 0xdc00 && low <= 0xdfff
}

/** Returns the length of the valid multi-byte sequence at `at` (RFC 3629; Unicode table 3-7), or 0 if it is invalid. */
function sequenceLength(bytes: Uint8Array, at: number, end: number): number {
  const lead = bytes[at] as number
  const length = lead >= 0xc2 && lead < 0xe0 ? 2 : lead >= 0xe0 && lead < 0xf0 ? 3 : lead >= 0xf0 && lead < 0xf5 ? 4 : 0
  if (length === 0 || at + length > end) return 0
  const second = bytes[at + 1] as number
  if (second < lowestSecond(lead) || second > highestSecond(lead)) return 0
  for (let i = 2; i < length; i++) if (((bytes[at + i] as number) & 0xc0) !== 0x80) return 0
  return length
}

function lowestSecond(lead: number): number {
  if (lead === 0xe0) return 0xa0 // excludes overlong encodings
  return lead === 0xf0 ? 0x90 : 0x80
}

function highestSecond(lead: number): number {
  if (lead === 0xed) return 0x9f // excludes surrogates
  return lead === 0xf4 ? 0x8f : 0xbf
}

function pushPoint(units: number[], point: number): void {
  if (point < 0x10000) units.push(point)
  else units.push(0xd7c0 + (point >> 10), 0xdc00 + (point & 0x3ff))
}

function codePointAt(bytes: Uint8Array, at: number, length: number): number {
  let point = (bytes[at] as number) & (0xff >> (length + 1))
  for (let i = 1; i < length; i++) point = (point << 6) | ((bytes[at + i] as number) & 63)
  return point
}
