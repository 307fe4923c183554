import { NO_BYTES } from 'hearsay-common/msgpack'
import type { Versions } from '../../membership/swim/messages.ts'

const COUNT = 6

/** Used for a member that sent no protocol versions. */
const NO_VERSIONS: Versions = Object.freeze([])

/**
 * Decodes lists of protocol versions. Most members have the same versions, so the reader reuses the previous array if
 * the next list is equal to it.
 */
export class VersionsReader {
  #last: Versions = NO_VERSIONS

  /**
   * Decodes a member's six protocol version numbers. Returns an empty list if there are fewer than six, because
   * forwarding a partial list would crash memberlist peers.
   */
  read(bytes: Uint8Array): Versions {
    if (bytes.length < COUNT) return NO_VERSIONS
    if (isSame(this.#last, bytes)) return this.#last
    this.#last = Object.freeze([...bytes.subarray(0, COUNT)])
    return this.#last
  }
}

function isSame(versions: Versions, bytes: Uint8Array): boolean {
  for (let i = 0; i < COUNT; i++) if (versions[i] !== bytes[i]) return false
  return true
}

/**
 * Encodes protocol versions as bytes, or as nil if the list is empty.
 * @throws RangeError if a non-empty list is not exactly six numbers from 0 to 255. Such a list would crash memberlist
 *   peers.
 */
export function versionBytes(versions: Versions): Uint8Array {
  if (versions.length === 0) return NO_BYTES
  if (versions.length !== COUNT) throw new RangeError(`expected ${COUNT} protocol versions, got ${versions.length}`)
  for (const version of versions) {
    if (!Number.isInteger(version) || version < 0 || version > 255)
      throw new RangeError(`invalid protocol version ${version}`)
  }
  return Uint8Array.from(versions)
}
