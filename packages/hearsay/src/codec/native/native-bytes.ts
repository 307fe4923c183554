import type { AddressBook } from '../../core/address-book.ts'
import type { StoreMessageCodec } from '../../protocols/state/index.ts'
import { Addresses } from '../memberlist/addresses.ts'
import { MsgpackWriter } from '../msgpack/writer.ts'
import { WireError } from '../wire-error.ts'
import { readNative, writeNative } from './native-messages.ts'

/** Returns a serializer for native messages, for layers that fragment messages too large for one packet. */
export function nativeBytes(book: AddressBook): StoreMessageCodec {
  const addresses = new Addresses(book, () => 0)
  return {
    write(message) {
      const writer = new MsgpackWriter() // not reused, so that a large message does not pin memory
      writeNative(writer, message, addresses)
      return writer.copy()
    },
    read(bytes) {
      try {
        return readNative(bytes, addresses)
      } catch (error) {
        if (error instanceof WireError) return undefined
        throw error
      }
    },
  }
}
