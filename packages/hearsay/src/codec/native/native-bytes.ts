import type { AddressBook } from '../../core/address-book.ts'
import type { MessageBytes } from '../../protocols/state/index.ts'
import { Addresses } from '../memberlist/addresses.ts'
import { Writer } from '../msgpack/writer.ts'
import { WireError } from '../wire-error.ts'
import { readNative, writeNative } from './native-messages.ts'

/** Hearsay's own messages as bytes, for layers that send what is too large for a packet in parts. */
export function nativeBytes(book: AddressBook): MessageBytes {
  const addresses = new Addresses(book, () => 0)
  return {
    write(message) {
      const writer = new Writer() // of its own: a large message shall not hold memory for ever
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
