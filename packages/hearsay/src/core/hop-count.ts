import { type Field, UINT } from './fields.ts'

const MAX_HOPS = 0xffff

/**
 * A hop count. It saturates when read, because a node that incremented and forwarded a huge count would send a message
 * that its peers cannot decode.
 */
export const HOP_COUNT: Field<number> = {
  write: (sink, hops, addresses) => UINT.write(sink, hops, addresses),
  read: (reader, addresses) => Math.min(MAX_HOPS, UINT.read(reader, addresses)),
}
