import type { WitnessRecordOptions } from '../../host/witness-record.ts'
import type { ServiceRecord } from './service-record.ts'

/** A record's value, with what the service needs to recognize a later change. */
export interface Versioned<Version> {
  readonly value: string | undefined
  readonly version: Version
}

/** A service that compares versions instead of values. */
export interface VersionedService<Version> {
  get(signal: AbortSignal): Promise<Versioned<Version>>
  /** Writes the value, and resolves to its version. Resolves to `undefined` if `version` is no longer current. */
  put(value: string, version: Version, signal: AbortSignal): Promise<Version | undefined>
  close?(): Promise<void>
}

/** A record in a {@link VersionedService}. It remembers the last version, so a write after a read is one request. */
export class VersionedRecord<Version> implements ServiceRecord {
  readonly name: string
  readonly #service: VersionedService<Version>
  #last: Versioned<Version> | undefined

  constructor(name: string, service: VersionedService<Version>) {
    this.name = name
    this.#service = service
  }

  async read({ signal }: WitnessRecordOptions): Promise<string | undefined> {
    return (await this.#get(signal)).value
  }

  async compareAndSet(expected: string | undefined, next: string, { signal }: WitnessRecordOptions): Promise<boolean> {
    if (await this.#replace(this.#last, expected, next, signal)) return true
    // The version can change without the value, as when someone adds a label to the object.
    return this.#replace(await this.#get(signal), expected, next, signal)
  }

  async close(): Promise<void> {
    await this.#service.close?.()
  }

  async #get(signal: AbortSignal): Promise<Versioned<Version>> {
    this.#last = await this.#service.get(signal)
    return this.#last
  }

  async #replace(
    known: Versioned<Version> | undefined,
    expected: string | undefined,
    next: string,
    signal: AbortSignal,
  ): Promise<boolean> {
    if (known === undefined || known.value !== expected) return false
    const version = await this.#service.put(next, known.version, signal)
    if (version === undefined) return false
    this.#last = { value: next, version }
    return true
  }
}
