import { CHUNK_BYTES } from '../../protocols/dissemination/index.ts'

/** The bytes of a payload, wherever they lie. */
export interface Content {
  readonly size: number
  /**
   * A chunk.
   * @param buffer that may be used for it
   * @throws HearsayError ERR_FILE if it cannot be read, or is no longer what it was
   */
  read(chunk: number, buffer: Uint8Array): Promise<Uint8Array>
  /** Whether it is what lies there now, unchanged. */
  isAt(path: string): Promise<boolean>
  close(): Promise<void>
}

/** A payload in memory. */
export class BytesContent implements Content {
  readonly #bytes: Uint8Array

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  get size(): number {
    return this.#bytes.length
  }

  async read(chunk: number): Promise<Uint8Array> {
    return this.#bytes.subarray(chunk * CHUNK_BYTES, (chunk + 1) * CHUNK_BYTES)
  }

  async isAt(): Promise<boolean> {
    return false
  }

  async close(): Promise<void> {}
}
