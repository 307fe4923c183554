/**
 * The type byte of each message. The compound, compress and checksum types are in frame/.
 *
 * `heartbeat` ("h", also the first byte of a persistent connection) and `native` ("n") are hearsay extensions, far
 * above memberlist's sequential numbers. They are sent only to members that advertise support (docs/reference/wire.md).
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
  heartbeat: 0x68,
  native: 0x6e,
} as const
