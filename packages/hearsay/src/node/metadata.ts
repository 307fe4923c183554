import { badOption, decodeUtf8, encodeUtf8, hashText, VarintReader, writeVarint } from 'hearsay-common'
import type { MemberLocation } from '../core/ports.ts'
import { FIRST_APPLICATION_PROTOCOL, type Protocol } from '../core/protocol.ts'
import { isLocationName, NO_LOCATION } from './location.ts'

/**
 * The bytes that mark the trailer. The trailer is extra data that a hearsay node appends to its metadata, after Serf's
 * tags. Serf, Consul and Nomad ignore the trailer, but still gossip it. See docs/internals/wire.md.
 */
const MAGIC = [0x68, 0xc1] as const
/**
 * The bytes that mark the end of the cluster name. They are not valid UTF-8, so they cannot be mistaken for the end of
 * a tag.
 */
const CLUSTER_MAGIC = [0x68, 0xc2] as const
const INSTANCE_BYTES = 6
/** The size of the trailer's footer: one length byte and {@link MAGIC}. */
const FOOTER_BYTES = 3
const MAX_BODY_BYTES = 255
/**
 * Marks the start of the optional location field in a trailer. No protocol has the id 0, so the marker is unambiguous.
 */
const LOCATION_MARKER = 0

/** The contents of a trailer. */
export interface Trailer {
  readonly instance: number
  /** The encoded location. It shares memory with the metadata. Decode it with {@link readLocation}. */
  readonly location: Uint8Array
  /** The encoded list of protocols. It shares memory with the metadata. Decode it with {@link readProtocols}. */
  readonly protocols: Uint8Array
}

/** The versions of one protocol that a member supports. */
export interface ProtocolSupport {
  readonly version: number
  readonly minVersion: number
  /**
   * A hash of the protocol's name, or 0 for hearsay's own protocols. Nodes use the hash to detect that two applications
   * picked the same protocol id.
   */
  readonly nameHash: number
}

/** Returns the range of versions that this node supports for a protocol. */
export function supportOf({ id, name, version, minVersion = version }: Protocol): ProtocolSupport {
  return { version, minVersion, nameHash: id < FIRST_APPLICATION_PROTOCOL ? 0 : hashText(name) & 0xffff }
}

/**
 * Encodes the trailer of a node's metadata.
 * @throws {HearsayError} `ERR_BAD_OPTION` if there are too many protocols.
 */
export function writeTrailer(
  instance: number,
  protocols: readonly Protocol[],
  location: MemberLocation = NO_LOCATION,
): Uint8Array {
  const encodedLocation = encodeLocation(location)
  const bytes = new Uint8Array(INSTANCE_BYTES + encodedLocation.length + 8 * protocols.length + FOOTER_BYTES)
  for (let i = 0; i < INSTANCE_BYTES; i++) bytes[i] = Math.floor(instance / 256 ** (INSTANCE_BYTES - 1 - i)) % 256
  bytes.set(encodedLocation, INSTANCE_BYTES)
  let length = INSTANCE_BYTES + encodedLocation.length
  for (const protocol of protocols) {
    const { version, minVersion, nameHash } = supportOf(protocol)
    const hasRange = minVersion !== version
    length = writeVarint(2 * protocol.id + Number(hasRange), bytes, length)
    bytes[length++] = version
    if (hasRange) bytes[length++] = minVersion
    if (protocol.id < FIRST_APPLICATION_PROTOCOL) continue
    bytes[length++] = nameHash >> 8
    bytes[length++] = nameHash & 255
  }
  if (length > MAX_BODY_BYTES) {
    const message = `${protocols.length} protocols are too many to advertise: install fewer plugins, or shorten the region and zone`
    throw badOption(message)
  }
  bytes.set([length, ...MAGIC], length)
  return bytes.slice(0, length + FOOTER_BYTES)
}

/** Returns the trailer of a member's metadata, or `undefined` if the member is not a hearsay node. */
export function readTrailer(meta: Uint8Array): Trailer | undefined {
  const start = trailerStart(meta)
  if (start === meta.length) return undefined
  let instance = 0
  for (let i = 0; i < INSTANCE_BYTES; i++) instance = instance * 256 + (meta[start + i] as number)
  if (instance === 0) return undefined
  const locationStart = start + INSTANCE_BYTES
  let end = locationStart
  if (meta[end] === LOCATION_MARKER) {
    end += 2 + (meta[end + 1] ?? 0)
    end = Math.min(end + 1 + (meta[end] ?? 0), meta.length - FOOTER_BYTES)
  }
  return { instance, location: meta.subarray(locationStart, end), protocols: meta.subarray(end, -FOOTER_BYTES) }
}

/** Returns the instance id in a member's metadata, or `undefined` if the member is not a hearsay node. */
export function instanceIn(meta: Uint8Array): number | undefined {
  return readTrailer(meta)?.instance
}

/** Returns the metadata with the trailer and the cluster name removed. */
export function withoutTrailer(meta: Uint8Array): Uint8Array {
  return meta.subarray(0, clusterStart(meta, trailerStart(meta)))
}

/** Encodes the cluster name, which goes before the trailer in the metadata. */
export function writeCluster(name: string | undefined): number[] {
  return name === undefined ? [] : [...encodeUtf8(name), name.length, ...CLUSTER_MAGIC]
}

/** Reads the cluster name from a member's metadata. */
export function readCluster(meta: Uint8Array): string | undefined {
  const end = trailerStart(meta)
  const start = clusterStart(meta, end)
  return start === end ? undefined : decodeUtf8(meta, start, end - FOOTER_BYTES)
}

/** Decodes a location. A malformed one counts as not set. */
export function readLocation(bytes: Uint8Array): MemberLocation {
  if (bytes.length === 0) return NO_LOCATION
  const zoneStart = 3 + (bytes[1] ?? 0)
  if (zoneStart + (bytes[zoneStart - 1] ?? 0) !== bytes.length) return NO_LOCATION
  const region = decodeUtf8(bytes, 2, zoneStart - 1)
  const zone = decodeUtf8(bytes, zoneStart)
  return isLocationName(region) && isLocationName(zone) ? Object.freeze({ region, zone }) : NO_LOCATION
}

/** Decodes a list of protocols into a map keyed by protocol id. Stops at the first malformed entry. */
export function readProtocols(bytes: Uint8Array): Map<number, ProtocolSupport> {
  const protocols = new Map<number, ProtocolSupport>()
  const reader = new VarintReader(bytes)
  while (!reader.isAtEnd) {
    const head = reader.next()
    const id = Math.floor(head / 2)
    const versions = Number.isNaN(head) ? undefined : reader.take(1 + (head % 2))
    const hash = reader.take(id < FIRST_APPLICATION_PROTOCOL ? 0 : 2)
    if (versions === undefined || hash === undefined) break
    const [version = 0, minVersion = version] = versions
    protocols.set(id, { version, minVersion, nameHash: 256 * (hash[0] ?? 0) + (hash[1] ?? 0) })
  }
  return protocols
}

/**
 * Formats an instance id as 12 hexadecimal digits.
 *
 * @example
 * formatInstance(255) // '0000000000ff'
 */
export function formatInstance(instance: number): string {
  const half = (bits: number): string => bits.toString(16).padStart(INSTANCE_BYTES, '0')
  return half(Math.floor(instance / 2 ** 24)) + half(instance & 0xffffff) // much faster than one 48-bit number
}

function encodeLocation({ region, zone }: MemberLocation): number[] {
  if (region === '' && zone === '') return []
  return [LOCATION_MARKER, region.length, ...encodeUtf8(region), zone.length, ...encodeUtf8(zone)]
}

/** Returns the offset of the trailer. If there is no trailer, returns the length of the metadata. */
function trailerStart(meta: Uint8Array): number {
  const end = meta.length - FOOTER_BYTES
  const length = meta[end] ?? 0
  const hasTrailer = meta[end + 1] === MAGIC[0] && meta[end + 2] === MAGIC[1] && length >= INSTANCE_BYTES
  return hasTrailer && length <= end ? end - length : meta.length
}

/** Returns the offset of the cluster's name, or `trailerAt` if there is none. */
function clusterStart(meta: Uint8Array, trailerAt: number): number {
  const end = trailerAt - FOOTER_BYTES
  const hasName = trailerAt < meta.length && meta[end + 1] === CLUSTER_MAGIC[0] && meta[end + 2] === CLUSTER_MAGIC[1]
  return hasName ? Math.max(0, end - (meta[end] ?? 0)) : trailerAt
}
