import { sha256 } from 'hearsay/core'

/**
 * Shards keys over a fixed number of topics, called subnets. A node that subscribes to one subnet receives only the
 * messages for that subnet's keys. Ethereum shards attestations this way (consensus-specs, phase0 p2p-interface: 64
 * subnets).
 */
export interface Subnets {
  readonly count: number
  /** Returns the topic of a subnet. */
  topicOf(subnet: number): string
  /** Returns the topic for a key. The result is the same on every node. */
  topicFor(key: Uint8Array): string
}

/** Ethereum's ATTESTATION_SUBNET_COUNT. */
const ATTESTATION_SUBNETS = 64

/**
 * Creates `count` subnets. Each subnet has one topic: `<name>_0`, `<name>_1` and so on.
 *
 * Keys are hashed to subnets almost evenly. A subnet's share of the hash values differs from an equal share by a
 * fraction of less than `count` / 2^48.
 *
 * @param count - The number of subnets, an integer from 1 to 2^32. Default: 64.
 * @throws {RangeError} If `count` is not an integer in that range.
 */
export function subnets(name: string, count: number = ATTESTATION_SUBNETS): Subnets {
  if (!Number.isInteger(count) || count < 1 || count > 0x100000000) {
    throw new RangeError(`count is ${count}, but must be an integer from 1 to 2^32`)
  }
  const topicOf = (subnet: number): string => `${name}_${subnet}`
  return { count, topicOf, topicFor: (key) => topicOf(subnetOf(key, count)) }
}

function subnetOf(key: Uint8Array, count: number): number {
  const view = new DataView(sha256(key).buffer)
  return (view.getUint32(0) * 0x10000 + view.getUint16(4)) % count
}
