import type { WitnessRecord } from '../host/witness-record.ts'

/**
 * A witness record in memory, for tests. Give the same one to every node, as the option `witness`.
 *
 * @example
 * const record = new MemoryRecord()
 * const net = virtualNetwork({ plugins: [shardedMap()] })
 * await net.createNode({ name: 'a', witness: record })
 * await net.createNode({ name: 'b', join: 'a', witness: record })
 * record.failure = new Error('the database is down')
 */
export class MemoryRecord implements WitnessRecord {
  readonly name: string = 'memory'
  /** The stored value. Assign an earlier one to imitate a database that is rolled back. */
  value: string | undefined
  /** While it is set, every request rejects with it. */
  failure: Error | undefined
  /** The number of requests so far. */
  requests = 0

  async read(): Promise<string | undefined> {
    this.#onRequest()
    return this.value
  }

  async compareAndSet(expected: string | undefined, next: string): Promise<boolean> {
    this.#onRequest()
    if (this.value !== expected) return false
    this.value = next
    return true
  }

  #onRequest(): void {
    this.requests++
    if (this.failure !== undefined) throw this.failure
  }
}
