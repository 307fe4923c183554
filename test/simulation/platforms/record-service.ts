import { randomInt } from 'hearsay-common'
import type { Host as NodeHost } from '../../../packages/hearsay/src/host/host.ts'
import type { Plugin, WitnessRecord } from '../../../packages/hearsay/src/index.ts'
import type { VirtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { type Host, isManaged } from './host.ts'

/** The range of the time that a request or a reply takes, in milliseconds. */
const LATENCY = { minMs: 2, spreadMs: 10 } as const

/** A record that has been emptied is a new voter. The members may need this long to notice that, in milliseconds. */
const NEW_VOTE_MS = 15_000

/**
 * A fault of the service. A request from a `blocked` host vanishes. While the service `loses replies`, it applies every
 * write, and answers only half of them.
 */
export type Impairment =
  | { readonly kind: 'down' | 'loses replies' }
  | { readonly kind: 'slow'; readonly delayMs: number }
  | { readonly kind: 'blocked'; readonly hosts: readonly Host[] }

/** A process's access to the service. The plugin ties it to the process, so that a reply waits while that hangs. */
export interface RecordConnection {
  readonly record: WitnessRecord
  readonly plugin: Plugin
}

/** A database or an API server with a witness record. It runs beside the control plane, so the same hosts reach both. */
export class RecordService {
  /** The time of every request. */
  readonly requests: number[] = []
  readonly #net: VirtualNetwork
  readonly #random: () => number
  readonly #impairments = new Set<Impairment>()
  /** Every value so far, oldest first. */
  #history: { readonly at: number; readonly value: string }[] = []
  #emptiedAt = -Infinity

  constructor(net: VirtualNetwork, random: () => number) {
    this.#net = net
    this.#random = random
  }

  get value(): string | undefined {
    return this.#history.at(-1)?.value
  }

  /** Begins a fault. Returns the function that ends it. */
  impair(impairment: Impairment): () => void {
    this.#impairments.add(impairment)
    return () => void this.#impairments.delete(impairment)
  }

  /** Undoes the writes of the last milliseconds, as a failover to a replica that lags. */
  rollBack(ms: number): void {
    this.#history = this.#history.filter(({ at }) => at < this.#net.now - ms)
    if (this.#history.length === 0) this.#emptiedAt = this.#net.now
  }

  /** Returns whether the record still has its vote, and the service works for a host without any fault. */
  isSoundFrom(host: Host): boolean {
    const isWorking = this.#impairments.values().every(({ kind }) => kind === 'blocked')
    return this.#net.now - this.#emptiedAt > NEW_VOTE_MS && isWorking && this.#reaches(host)
  }

  connect(host: Host): RecordConnection {
    let timers: Pick<NodeHost, 'schedule'>
    const request = async <T>(apply: () => T, isWrite: boolean): Promise<T> => {
      this.requests.push(this.#net.now)
      await this.#net.sleep(this.#delayMs)
      if (this.#has('down') && this.#reaches(host)) throw new Error('the connection was refused')
      const { promise, resolve } = Promise.withResolvers<T>()
      if (!this.#reaches(host)) return promise
      const result = apply()
      const isLost = isWrite && this.#has('loses replies') && randomInt(this.#random, 2) === 0
      if (!isLost) timers.schedule(this.#delayMs, () => resolve(result))
      return promise
    }
    const record: WitnessRecord = {
      read: () => request(() => this.value, false),
      compareAndSet: (expected, next) => request(() => this.#compareAndSet(expected, next), true),
    }
    const plugin: Plugin = {
      name: 'database',
      setup(context) {
        timers = context.host
        return {}
      },
    }
    return { record, plugin }
  }

  get #delayMs(): number {
    const slowMs = [...this.#impairments].reduce((sum, one) => sum + (one.kind === 'slow' ? one.delayMs : 0), 0)
    return LATENCY.minMs + randomInt(this.#random, LATENCY.spreadMs + slowMs / 2) + slowMs / 4
  }

  #has(kind: Impairment['kind']): boolean {
    return this.#impairments.values().some((one) => one.kind === kind)
  }

  #reaches(host: Host): boolean {
    return (
      isManaged(host) && !this.#impairments.values().some((one) => one.kind === 'blocked' && one.hosts.includes(host))
    )
  }

  #compareAndSet(expected: string | undefined, value: string): boolean {
    if (this.value !== expected) return false
    this.#history.push({ at: this.#net.now, value })
    return true
  }
}
