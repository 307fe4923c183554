import { ByteWriter } from '../../encoding/byte-writer.ts'
import type { Bound } from '../items/item.ts'
import { FINGERPRINT_BYTES } from './fingerprint.ts'
import { bigEndianVarint } from './varint.ts'

/** The first byte of each message: version 1. */
export const VERSION = 0x61

/** What a message says of a range. */
export const Mode = { skip: 0, fingerprint: 1, ids: 2 } as const

/** Behind every item. */
export const END: Bound = { time: Number.POSITIVE_INFINITY, id: new Uint8Array(0) }

/** Writes a message: ranges one behind the other, each with the bound where it ends. */
export class RangeWriter {
  #out = new ByteWriter()
  /** Times are written as differences. */
  #lastTime = 0

  constructor() {
    this.#out.byte(VERSION)
  }

  get length(): number {
    return this.#out.length
  }

  skip(bound: Bound): void {
    this.#begin(bound, Mode.skip)
  }

  fingerprint(bound: Bound, fingerprint: Uint8Array): void {
    this.#begin(bound, Mode.fingerprint)
    this.#out.raw(fingerprint.subarray(0, FINGERPRINT_BYTES))
  }

  /** @param ids one behind the other */
  ids(bound: Bound, ids: Uint8Array): void {
    this.#begin(bound, Mode.ids)
    this.#out.raw(bigEndianVarint(ids.length / 32))
    this.#out.raw(ids)
  }

  /** Drops what is behind the first `length` bytes. Only an {@link END} may follow, as the last time is not known any more. */
  truncate(length: number): void {
    const kept = this.finish().subarray(0, length)
    this.#out = new ByteWriter()
    this.#out.raw(kept)
  }

  finish(): Uint8Array {
    return this.#out.written()
  }

  #begin({ time, id }: Bound, mode: number): void {
    this.#out.raw(bigEndianVarint(time === END.time ? 0 : time - this.#lastTime + 1))
    this.#lastTime = time
    this.#out.raw(bigEndianVarint(id.length))
    this.#out.raw(id)
    this.#out.byte(mode)
  }
}
