import type { HearsayNode, StrictOptions } from 'hearsay'
import type { AnyPlugin, BaseNode } from 'hearsay/plugin-api'
import type { VirtualNetwork, VirtualNetworkOptions, VirtualNodeOptions } from 'hearsay/testing'

/** The options of a virtual network. A loopback network uses only `strict`. */
export type NetworkModel = Omit<VirtualNetworkOptions, 'seed'>

/** The options of `createNode()`, except `bind`. A loopback network ignores `clockOffsetMs`. */
export type StudyNodeOptions<P extends readonly AnyPlugin[] = []> = Omit<
  VirtualNodeOptions<P>,
  'transport' | 'sourceAddress' | 'disk'
>

/** The operations available to a scenario. They work both in virtual time and on loopback sockets. */
export interface StudyNetwork {
  /** Milliseconds since the network was created. */
  readonly now: number
  /**
   * The virtual network, or `undefined` if the study runs on loopback sockets. Use it to inject faults that real
   * sockets cannot produce, such as loss or clock drift. Do not use it to advance time.
   */
  readonly virtual: VirtualNetwork | undefined
  /** Starts a node. To join a cluster, pass another node's `address` as the `join` option. */
  createNode<const P extends readonly AnyPlugin[] = []>(options?: StudyNodeOptions<P>): Promise<HearsayNode<P>>
  /** Starts nodes, and resolves once every node has all the others in its member list. */
  createCluster<const P extends readonly AnyPlugin[] = []>(
    size: number,
    options?: (index: number) => StudyNodeOptions<P>,
  ): Promise<HearsayNode<P>[]>
  /** Stops a node without a graceful leave. Its port refuses connections, as after SIGKILL. */
  crash(node: BaseNode): void
  /** Stops a node without a graceful leave. Its address stops responding, as after a power failure. */
  cutPower(node: BaseNode): void
  /** Restarts a stopped node with the same options, address and files. */
  restart<N extends BaseNode>(node: N): Promise<N>
  /** Blocks all traffic between two groups, and returns a function that heals the partition. */
  partition(a: readonly BaseNode[], b: readonly BaseNode[]): () => void
  /**
   * Returns a path for a file or folder. Data at this path survives a node's restart. Use a different name for each
   * node.
   */
  path(name: string): string
  /** Returns the `strict` option for the node called `name`. */
  identity(name: string): StrictOptions
  sleep(ms: number): Promise<void>
  /**
   * Moves the clock forward by `ms` without running the nodes, to skip an uneventful period. On loopback sockets it
   * does nothing.
   */
  fastForward(ms: number): Promise<void>
  /**
   * Waits up to `timeoutMs` for `predicate` to become true.
   *
   * @param everyMs - The interval between two calls of the predicate. Default: 20.
   * @returns The elapsed milliseconds, or `undefined` after the timeout.
   */
  until(predicate: () => boolean, timeoutMs: number, everyMs?: number): Promise<number | undefined>
  /** Starts a timer and returns a function that cancels it. An exception in `action` fails the run. */
  setTimeout(action: () => void, delayMs: number): () => void
  /** Like {@link setTimeout}, but repeats. */
  setInterval(action: () => void, intervalMs: number): () => void
}

/**
 * The base class of the virtual and loopback networks. It uses `setTimeout` to implement `setInterval`, `sleep` and
 * `until`.
 */
export abstract class NetworkClock {
  abstract readonly now: number

  abstract setTimeout(action: () => void, delayMs: number): () => void

  setInterval(action: () => void, intervalMs: number): () => void {
    const tick = (): void => {
      cancel = this.setTimeout(tick, intervalMs)
      action()
    }
    let cancel = this.setTimeout(tick, intervalMs)
    return () => cancel()
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.setTimeout(resolve, ms))
  }

  async until(predicate: () => boolean, timeoutMs: number, everyMs = 20): Promise<number | undefined> {
    const startedAt = this.now
    while (!predicate()) {
      if (this.now - startedAt >= timeoutMs) return undefined
      await this.sleep(everyMs)
    }
    return this.now - startedAt
  }
}
