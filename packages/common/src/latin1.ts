/** Converts between bytes and strings with one character per byte. */
import { flatString } from './flat-string.ts'

/** The methods of Node.js's `Buffer` that also work on a `Uint8Array`. A browser has no equivalent. */
const NATIVE = (Reflect.get(globalThis, 'Buffer') as { prototype: Latin1Methods } | undefined)?.prototype
/** V8 keeps an array up to this size on its heap. Native code would have to move it, which costs more than a loop. */
export const MAX_INLINE_BYTES = 64

interface Latin1Methods {
  toString(this: Uint8Array, encoding: 'latin1', start: number, end: number): string
  write(this: Uint8Array, text: string, offset: number, encoding: 'latin1'): number
}

/** Decodes `bytes[start, end)`. The result keeps no other memory alive. */
export function decodeLatin1(bytes: Uint8Array, start = 0, end: number = bytes.length): string {
  if (NATIVE !== undefined && bytes.length > MAX_INLINE_BYTES) return NATIVE.toString.call(bytes, 'latin1', start, end)
  const units = new Array<number>(end - start)
  for (let i = start; i < end; i++) units[i - start] = bytes[i] as number
  return flatString(units)
}

/** Writes `text` at `offset`. */
export function writeLatin1(text: string, into: Uint8Array, offset: number): void {
  if (NATIVE !== undefined && text.length > MAX_INLINE_BYTES) NATIVE.write.call(into, text, offset, 'latin1')
  else for (let i = 0; i < text.length; i++) into[offset + i] = text.charCodeAt(i)
}
