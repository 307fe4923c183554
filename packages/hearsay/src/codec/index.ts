/** Encoders and decoders for the wire formats, including memberlist's and Serf's. */
export { verified, withChecksum } from './checksum.ts'
export { crc32, setCrc32 } from './frame/crc32.ts'
export { unpadPkcs7 } from './frame/pkcs7.ts'
export { Addresses } from './memberlist/addresses.ts'
export { PacketCodec } from './packet-codec.ts'
export {
  decodeKeyResponse,
  decodeKeyRequest,
  encodeKeyResponse,
  encodeKeyRequest,
  type KeyResponse,
} from './serf/key-messages.ts'
export { coordinateCodec } from './serf/coordinates.ts'
export { decodeNameHolder, encodeNameHolder } from './serf/name-holder.ts'
export { decodeTags, encodeTags } from './serf/tags.ts'
export { simWire, VIRTUAL_PORT, virtualAddress } from './sim-wire.ts'
export { StreamCodec } from './stream-codec.ts'
export type { StreamRole } from './stream/plain-parser.ts'
export type { StreamReader } from './stream/stream-reader.ts'
export { WireError, type WireErrorCode } from 'hearsay-common'
export type { WireCipher, WireOptions } from './wire-options.ts'
