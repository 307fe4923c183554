/** A destination for msgpack values. A sink either stores the bytes or only counts them. */
export interface Sink {
  /** Writes one raw byte. */
  byte(value: number): void
  /** Writes raw bytes. */
  raw(bytes: Uint8Array): void
  nil(): void
  bool(value: boolean): void
  /** Writes an integer in [−2^63, 2^64) in its shortest form. */
  int(value: number): void
  /** Writes a float64. */
  float(value: number): void
  text(text: string): void
  /** Writes a byte string, or nil for `NO_BYTES`. */
  blob(bytes: Uint8Array): void
  arrayHeader(count: number): void
  mapHeader(count: number): void
}
