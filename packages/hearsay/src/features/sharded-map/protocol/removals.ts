import { type ByteReader, type ByteWriter, encodeUtf8, murmur3 } from 'hearsay-common'

/** The most keys in a log. */
const MAX_KEYS = 32
const hash = new Int32Array(2)

/** Returns a positive number of 52 bits that identifies some bytes. */
export function digestOf(value: Uint8Array): number {
  murmur3(value, value.length, hash)
  return 1 + ((hash[1] as number) & 0xfffff) * 0x1_0000_0000 + ((hash[0] as number) >>> 0)
}

/** The keys that a shard has removed most recently, by which a restore tells a removed key from a lost one. */
export class RemovalLog {
  /** The log has every removal with a higher version than this. */
  horizon = 0
  /** A flat list of pairs, oldest first: the digest of a key, and the highest version that its removal has superseded. */
  #pairs: number[] = []

  /** Returns a log with the removals of all `logs`, or undefined if there are none. */
  static union(...logs: (RemovalLog | undefined)[]): RemovalLog | undefined {
    let union: RemovalLog | undefined
    for (const log of logs) {
      if (log === undefined) continue
      union ??= new RemovalLog()
      union.horizon = Math.max(union.horizon, log.horizon)
      for (let i = 0; i < log.#pairs.length; i += 2) union.#add(log.#pairs[i] as number, log.#pairs[i + 1] as number)
    }
    return union
  }

  static write(into: ByteWriter, log: RemovalLog | undefined): void {
    const pairs = log === undefined ? [] : log.#pairs
    into.integer(log?.horizon ?? 0)
    into.integer(pairs.length / 2)
    for (const number of pairs) into.integer(number)
  }

  /** @throws {DecodeError} */
  static read(from: ByteReader, maxVersion: number): RemovalLog | undefined {
    const log = new RemovalLog()
    log.horizon = from.integer('a version', 0, maxVersion)
    for (let left = from.integer('the number of removals', 0, MAX_KEYS); left > 0; left--)
      log.#pairs.push(from.integer('a digest'), from.integer('a version', 0, maxVersion))
    return log.horizon + log.#pairs.length === 0 ? undefined : log
  }

  add(key: string, version: number): void {
    this.#add(digestOf(encodeUtf8(key)), version)
  }

  /** Returns the version of a key's removal, or 0 if the log lacks the key. */
  versionOf(key: string): number {
    return this.#pairs[this.#indexOf(digestOf(encodeUtf8(key))) + 1] ?? 0
  }

  #add(digest: number, version: number): void {
    const pairs = this.#pairs
    const at = this.#indexOf(digest)
    const highest = Math.max(version, pairs[at + 1] ?? 0)
    if (at < pairs.length) pairs.splice(at, 2)
    else if (at === 2 * MAX_KEYS) this.horizon = Math.max(this.horizon, pairs.splice(0, 2)[1] as number)
    pairs.push(digest, highest)
  }

  /** Returns the length of the list if it lacks the digest. */
  #indexOf(digest: number): number {
    let at = 0
    while (at < this.#pairs.length && this.#pairs[at] !== digest) at += 2
    return at
  }
}
