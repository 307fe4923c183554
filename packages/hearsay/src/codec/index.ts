/** Encoders and decoders for the wire formats, including memberlist's and Serf's. */
export { readNotification } from './alertmanager/notification.ts'
export { ALERTMANAGER_PARTS, encodePartData, PART_KEYS } from './alertmanager/part-format.ts'
export { type MatcherOperator, readSilence, type SilenceMatcher, type SilenceRecord } from './alertmanager/silence.ts'
export {
  decodeTransportFrame,
  encodeTransportFrame,
  type TransportFrame,
  FRAME_HEADER_BYTES,
} from './alertmanager/transport-frame.ts'
export { decodeCompactBlock, decodeIndexes, encodeCompactBlock, encodeIndexes } from './bip152/compact-block.ts'
export { crc32, setCrc32 } from './frame/crc32.ts'
export { padPkcs7, unpadPkcs7 } from './frame/pkcs7.ts'
export { nativeBytes } from './native/native-bytes.ts'
export { isNative } from './native/native-messages.ts'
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
export { simWire, VIRTUAL_PORT, virtualAddress, virtualWire } from './sim-wire.ts'
export { StreamCodec } from './stream-codec.ts'
export type { StreamRole } from './stream/plain-parser.ts'
export type { StreamReader } from './stream/stream-reader.ts'
export { WireError, type WireErrorCode } from './wire-error.ts'
export type { WireCipher, WireOptions } from './wire-options.ts'
