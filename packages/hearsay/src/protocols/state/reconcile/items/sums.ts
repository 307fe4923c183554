import { ID_BYTES } from './item.ts'

/** Words of a sum of ids: little-endian numbers modulo 2^256, the lowest word first. */
export const WORDS = 8

/** Adds the sum at one place to that at another. */
export function addSum(to: Uint32Array, at: number, from: Uint32Array, start: number): void {
  let carry = 0
  for (let i = 0; i < WORDS; i++) {
    const word = (to[at + i] as number) + (from[start + i] as number) + carry
    to[at + i] = word
    carry = word >= 0x100000000 ? 1 : 0
  }
}

/** Takes the sum at one place from that at another. */
export function subtractSum(to: Uint32Array, at: number, from: Uint32Array, start: number): void {
  let borrow = 0
  for (let i = 0; i < WORDS; i++) {
    const word = (to[at + i] as number) - (from[start + i] as number) - borrow
    to[at + i] = word
    borrow = word < 0 ? 1 : 0
  }
}

/** Adds the id at some byte to a sum. */
export function addId(sum: Uint32Array, ids: DataView, start: number): void {
  let carry = 0
  for (let i = 0; i < WORDS; i++) {
    const word = (sum[i] as number) + ids.getUint32(start + (i * ID_BYTES) / WORDS, true) + carry
    sum[i] = word
    carry = word >= 0x100000000 ? 1 : 0
  }
}
