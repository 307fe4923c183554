import { createHash, type KeyObject, sign, verify } from 'node:crypto'
import type { HearsayNode } from 'hearsay'
import { AnyResponder, AutoInitiator, CodedSet, ItemSet, Reconciler } from 'hearsay-extras/reconcile'
import { BLOCK_BYTES, identifiersOf, intervalOf, ROLLING_PERIOD, rollingStartOf } from './gaen.ts'

/** A person gets an alert after spending this many seconds near people who were later diagnosed. */
export const ALERT_AFTER_S = 900
/**
 * The size of a diagnosis key record, in bytes: key (16), first interval (4), interval count (1) and signature (64).
 */
export const RECORD_BYTES = 85

const SIGNED_BYTES = 21
const ID_BYTES = 32
const RETENTION = 14 * ROLLING_PERIOD
/**
 * The allowed difference between when an identifier is heard and when it is expected, in 10-minute intervals. A larger
 * difference counts as a replay.
 */
const TOLERANCE = 12
/**
 * The key for set reconciliation. It need not be secret, because only the health authority can add items to the set.
 */
const RECONCILE_KEY = new Uint8Array(16)
const METHODS = ['compare', 'fetch', 'offer'] as const

/** Sends a request to a phone in range, and returns its response. */
export type Connection = (method: (typeof METHODS)[number], payload: Uint8Array) => Promise<Uint8Array>

/**
 * The options of a phone. `authority` is the health authority's Ed25519 public key. `now` returns the Unix time in
 * seconds. For `randomBytes`, pass the function from `node:crypto`.
 */
export interface PhoneOptions {
  readonly authority: KeyObject
  readonly now: () => number
  readonly randomBytes: (length: number) => Uint8Array
}

/** An exposure notification app that needs no internet: phones exchange diagnosis keys when they meet. */
export class Phone {
  readonly #options: PhoneOptions
  /** This phone's keys, by their first interval. */
  readonly #ownKeys = new Map<number, { readonly key: Uint8Array; readonly identifiers: readonly string[] }>()
  /** The identifiers that this phone has heard. They are never sent to anyone. */
  readonly #sightings = new Map<string, { readonly interval: number; seconds: number }>()
  /** The diagnosis keys, by id. Each entry includes how long this phone was near the key's owner. */
  readonly #diagnoses = new Map<string, { readonly record: Buffer; readonly seconds: number }>()
  readonly #ids = new CodedSet(new ItemSet(), RECONCILE_KEY, { changeLogSize: 256 })
  readonly #responder = new AnyResponder(this.#ids)

  constructor(options: PhoneOptions) {
    this.#options = options
  }

  get isAlerted(): boolean {
    return [...this.#diagnoses.values()].reduce((sum, { seconds }) => sum + seconds, 0) >= ALERT_AFTER_S
  }

  /** The number of diagnosis keys on this phone. */
  get keyCount(): number {
    return this.#diagnoses.size
  }

  /** Returns the identifier to broadcast now. */
  identifier(): string {
    const interval = intervalOf(this.#options.now())
    const start = rollingStartOf(interval)
    let day = this.#ownKeys.get(start)
    if (day === undefined) {
      this.#expire()
      const key = this.#options.randomBytes(BLOCK_BYTES)
      day = { key, identifiers: identifiersOf(key, start, ROLLING_PERIOD) }
      this.#ownKeys.set(start, day)
    }
    return day.identifiers[interval - start] as string
  }

  /** Records that another phone's identifier was in range. */
  observe(identifier: string, seconds: number): void {
    const sighting = this.#sightings.get(identifier) ?? { interval: intervalOf(this.#options.now()), seconds: 0 }
    sighting.seconds += seconds
    this.#sightings.set(identifier, sighting)
  }

  /**
   * Returns this phone's keys, to be passed to {@link certify}. The phone stops using these keys. Call this method
   * after a positive test.
   */
  releaseKeys(): Buffer[] {
    this.#expire()
    const interval = intervalOf(this.#options.now())
    const released = [...this.#ownKeys].map(([start, { key }]) => {
      const bytes = Buffer.concat([key], SIGNED_BYTES)
      bytes.writeUInt32LE(start, BLOCK_BYTES)
      bytes.writeUInt8(Math.min(ROLLING_PERIOD, interval - start + 1), BLOCK_BYTES + 4)
      return bytes
    })
    this.#ownKeys.clear()
    return released
  }

  /**
   * Stores new diagnosis keys, and matches them against the identifiers that this phone has heard.
   *
   * @throws Error if a key is forged
   */
  receive(records: Uint8Array): void {
    for (const record of split(records, RECORD_BYTES)) {
      const id = createHash('sha256').update(record).digest()
      const start = record.readUInt32LE(BLOCK_BYTES)
      if (this.#diagnoses.has(id.toString('hex')) || this.#isExpired(start)) continue
      if (!verify(null, record.subarray(0, SIGNED_BYTES), this.#options.authority, record.subarray(SIGNED_BYTES)))
        throw new Error('a diagnosis key is not signed by the health authority')
      let seconds = 0
      for (const [i, identifier] of identifiersIn(record).entries()) {
        const sighting = this.#sightings.get(identifier)
        if (sighting !== undefined && Math.abs(sighting.interval - start - i) <= TOLERANCE) seconds += sighting.seconds
      }
      this.#diagnoses.set(id.toString('hex'), { record, seconds })
      this.#ids.set.add({ time: 0, id })
    }
  }

  /**
   * Exchanges diagnosis keys with another phone, so that both have all keys. The cost depends on how many keys differ.
   */
  async exchange(connection: Connection): Promise<void> {
    const reconciler = new Reconciler(new AutoInitiator(this.#ids), { maxBytes: 1_000_000 })
    let request: Uint8Array | undefined = reconciler.begin()
    while (request !== undefined) request = reconciler.receive(await connection('compare', request))
    const { have, need } = reconciler.difference
    if (need.length > 0) this.receive(await connection('fetch', Buffer.concat(need)))
    if (have.length > 0) await connection('offer', this.#records(Buffer.concat(have)))
  }

  /** Handles a request that another phone sent from {@link exchange}. */
  respond(method: (typeof METHODS)[number], payload: Uint8Array): Uint8Array {
    if (method === 'compare') return this.#responder.respond(payload)
    if (method === 'fetch') return this.#records(payload)
    this.receive(payload)
    return new Uint8Array()
  }

  #records(ids: Uint8Array): Buffer {
    return Buffer.concat(split(ids, ID_BYTES).flatMap((id) => this.#diagnoses.get(id.toString('hex'))?.record ?? []))
  }

  #isExpired(interval: number): boolean {
    return rollingStartOf(interval) + RETENTION < rollingStartOf(intervalOf(this.#options.now()))
  }

  #expire(): void {
    for (const start of this.#ownKeys.keys()) if (this.#isExpired(start)) this.#ownKeys.delete(start)
    for (const [heard, { interval }] of this.#sightings) if (this.#isExpired(interval)) this.#sightings.delete(heard)
    for (const [id, { record }] of this.#diagnoses) {
      if (!this.#isExpired(record.readUInt32LE(BLOCK_BYTES))) continue
      this.#diagnoses.delete(id)
      this.#ids.set.delete({ time: 0, id: Buffer.from(id, 'hex') })
    }
  }
}

/** Makes `node` answer requests on behalf of `phone`. Returns a function that connects to another member's phone. */
export function attach(phone: Phone, node: HearsayNode): (member: string) => Connection {
  for (const method of METHODS) node.handle(`tracing.${method}`, (payload) => phone.respond(method, payload))
  return (member) => (method, payload) => node.request(member, `tracing.${method}`, payload)
}

/** Signs a patient's keys with the health authority's private key, so that alarms cannot be forged. */
export function certify(keys: readonly Buffer[], authority: KeyObject): Buffer {
  return Buffer.concat(keys.flatMap((key) => [key, sign(null, key, authority)]))
}

/** Returns the identifiers that the owner of a diagnosis key has broadcast. */
export function identifiersIn(record: Buffer): string[] {
  const start = record.readUInt32LE(BLOCK_BYTES)
  const count = record.readUInt8(BLOCK_BYTES + 4)
  return identifiersOf(record.subarray(0, BLOCK_BYTES), start, count)
}

/**
 * Splits `bytes` into copied chunks of `size` bytes each. @throws RangeError if the length is not a multiple of `size`
 */
export function split(bytes: Uint8Array, size: number): Buffer[] {
  if (bytes.length % size !== 0) throw new RangeError(`expected a multiple of ${size} bytes, got ${bytes.length}`)
  return Array.from({ length: bytes.length / size }, (_, i) => Buffer.from(bytes.subarray(i * size, (i + 1) * size)))
}

/**
 * Adds two-sided geometric noise to an area's count. Publishing the noisy counts once is ε-differentially private,
 * provided that each person is counted in only one area (Ghosh, Roughgarden and Sundararajan, STOC 2009).
 *
 * @param uniform - Returns a secret random number that is at least 0 and less than 1.
 */
export function noisyCount(count: number, epsilon: number, uniform: () => number): number {
  const geometric = (): number => Math.floor(-Math.log(1 - uniform()) / epsilon)
  return count + geometric() - geometric()
}
