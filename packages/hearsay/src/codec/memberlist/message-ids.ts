/**
 * The type byte of each message. The types of compound, compressed and checksummed messages are defined in `frame/`.
 */
export const WIRE_IDS = {
  ping: 0,
  indirectPing: 1,
  ack: 2,
  suspect: 3,
  alive: 4,
  dead: 5,
  pushPull: 6,
  user: 8,
  nack: 11,
  err: 13,
  /**
   * The type byte of hearsay's own datagrams (ASCII "n"). It is far above the type bytes that memberlist uses. These
   * datagrams are sent only to hearsay members.
   */
  native: 0x6e,
  /** The type byte (ASCII "s") that marks signed content in strict mode. */
  signed: 0x73,
} as const
