import { type Field, UINT } from './fields.ts'

const MAX_HOPS = 0xffff

/** The codec for a hop count. Decoding caps the count, so that incrementing it cannot exceed the valid range. */
export const HOP_COUNT: Field<number> = {
  write: (sink, hops, addresses) => UINT.write(sink, hops, addresses),
  read: (reader, addresses) => Math.min(MAX_HOPS, UINT.read(reader, addresses)),
}
