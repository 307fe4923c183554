import type { HostPort } from 'hearsay-common'

/** A parsed channel target, such as `hearsay:///orders?role=api`. */
export interface ServiceTarget {
  readonly service: string
  readonly tags: readonly (readonly [name: string, value: string])[]
}

/** Tells a resolver where the servers of a service are. */
export interface AddressSource {
  /**
   * Calls the listener with all addresses, as soon as they are known and whenever they may have changed. It never calls
   * the listener synchronously.
   *
   * @returns A function that ends the watch.
   */
  watch(target: ServiceTarget, listener: (addresses: readonly HostPort[]) => void): () => void
  /** Returns a message with the possible reasons why a target has no addresses. */
  explainEmpty(target: ServiceTarget): string
}
