/** What travels between nodes, as bytes: memberlist's and Serf's formats, both ways. */
export { readNotification } from './alertmanager/notification.ts'
export { ALERTMANAGER_PARTS, dataOf, PART_KEYS } from './alertmanager/part-format.ts'
export { type MatcherOperator, readSilence, type SilenceMatcher, type SilenceRecord } from './alertmanager/silence.ts'
export { decodeUnit, encodeUnit, type TransportUnit, UNIT_HEADER_BYTES } from './alertmanager/transport-unit.ts'
export {
  compactBlockBytes,
  decodeCompactBlock,
  decodeIndexes,
  encodeCompactBlock,
  encodeIndexes,
  indexesBytes,
} from './bip152/compact-block.ts'
export { crc32, lendCrc32 } from './frame/crc32.ts'
export { padPkcs7, unpadPkcs7 } from './frame/pkcs7.ts'
export { nativeBytes } from './native/native-bytes.ts'
export { isNative } from './native/native-messages.ts'
export { PacketCodec } from './packet-codec.ts'
export {
  decodeKeyAnswer,
  decodeKeyRequest,
  encodeKeyAnswer,
  encodeKeyRequest,
  type KeyAnswer,
} from './serf/key-messages.ts'
export { coordinateCodec } from './serf/coordinates.ts'
export { decodeNameHolder, encodeNameHolder, type NameHolder } from './serf/name-holder.ts'
export { decodeTags, encodeTags } from './serf/tags.ts'
export { simWire, VIRTUAL_PORT, virtualAddress, virtualWire } from './sim-wire.ts'
export { StreamCodec } from './stream-codec.ts'
export type { StreamRole } from './stream/plain-parser.ts'
export type { StreamReader } from './stream/stream-reader.ts'
export { WireError, type WireErrorCode } from './wire-error.ts'
export type { Sealer, WireOptions } from './wire-options.ts'
