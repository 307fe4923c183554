import { ID_BYTES } from './item.ts'

/** The number of 32-bit words in a sum of ids. A sum is a little-endian number modulo 2^256. */
export const WORDS = 8

/** Adds the sum at `from[start]` to the sum at `to[at]`. */
export function addSum(to: Uint32Array, at: number, from: Uint32Array, start: number): void {
  let carry = 0
  for (let i = 0; i < WORDS; i++) {
    const word = (to[at + i] as number) + (from[start + i] as number) + carry
    to[at + i] = word
    carry = word >= 0x100000000 ? 1 : 0
  }
}

/** Subtracts the sum at `from[start]` from the sum at `to[at]`. */
export function subtractSum(to: Uint32Array, at: number, from: Uint32Array, start: number): void {
  let borrow = 0
  for (let i = 0; i < WORDS; i++) {
    const word = (to[at + i] as number) - (from[start + i] as number) - borrow
    to[at + i] = word
    borrow = word < 0 ? 1 : 0
  }
}

/** Adds the id at byte offset `start` to a sum. */
export function addId(sum: Uint32Array, ids: DataView, start: number): void {
  let carry = 0
  for (let i = 0; i < WORDS; i++) {
    const word = (sum[i] as number) + ids.getUint32(start + (i * ID_BYTES) / WORDS, true) + carry
    sum[i] = word
    carry = word >= 0x100000000 ? 1 : 0
  }
}
