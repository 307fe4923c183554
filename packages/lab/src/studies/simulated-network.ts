import type { HearsayNode, StrictOptions } from 'hearsay'
import type { AnyPlugin, BaseNode } from 'hearsay/plugin-api'
import { type VirtualNetwork, virtualNetwork } from 'hearsay/testing'
import { NetworkClock, type NetworkModel, type StudyNetwork, type StudyNodeOptions } from './network.ts'

/**
 * The maximum virtual duration of a scenario. A scenario that runs longer is assumed to be stuck. Time that the
 * scenario skips does not count.
 */
const MAX_VIRTUAL_MS = 7 * 24 * 3_600_000

/** A study's network in virtual time. */
export class SimulatedNetwork extends NetworkClock implements StudyNetwork {
  readonly virtual: VirtualNetwork
  /** A pending `fastForward` call. {@link run} carries it out. */
  #skip: { readonly ms: number; readonly resolve: () => void } | undefined

  constructor(model: NetworkModel, seed: number) {
    super()
    this.virtual = virtualNetwork({ trace: 'off', ...model, seed })
  }

  get now(): number {
    return this.virtual.now
  }

  /** Advances time until the scenario has ended. */
  async run<T>(scenario: (net: StudyNetwork) => Promise<T>, signal: AbortSignal): Promise<T> {
    const state = { hasEnded: false }
    const result = scenario(this).finally(() => {
      state.hasEnded = true
    })
    result.catch(() => {})
    try {
      for (let deadline = MAX_VIRTUAL_MS; !state.hasEnded; ) {
        await this.virtual.advance(1000, () => state.hasEnded || this.#skip !== undefined || signal.aborted)
        signal.throwIfAborted()
        const skip = this.#skip
        this.#skip = undefined
        if (skip !== undefined) await this.virtual.fastForward(skip.ms).then(skip.resolve)
        deadline += skip?.ms ?? 0
        if (this.now > deadline) throw new Error('the scenario did not end within a week of virtual time')
      }
      return await result
    } finally {
      for (const node of this.virtual.nodes) this.virtual.crash(node)
    }
  }

  createNode<const P extends readonly AnyPlugin[] = []>(options: StudyNodeOptions<P> = {}): Promise<HearsayNode<P>> {
    return this.virtual.createNode(options)
  }

  createCluster<const P extends readonly AnyPlugin[] = []>(
    size: number,
    options: (index: number) => StudyNodeOptions<P> = () => ({}),
  ): Promise<HearsayNode<P>[]> {
    return this.virtual.createCluster(size, options)
  }

  crash(node: BaseNode): void {
    this.virtual.crash(node)
  }

  cutPower(node: BaseNode): void {
    this.virtual.cutPower(node)
  }

  restart<N extends BaseNode>(node: N): Promise<N> {
    return this.virtual.restart(node)
  }

  partition(a: readonly BaseNode[], b: readonly BaseNode[]): () => void {
    return this.virtual.partition(a, b)
  }

  path(name: string): string {
    return `/${name}`
  }

  identity(name: string): StrictOptions {
    return this.virtual.identity(name)
  }

  fastForward(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#skip = { ms, resolve }
    })
  }

  setTimeout(action: () => void, delayMs: number): () => void {
    return this.virtual.setTimeout(action, Math.max(0, delayMs))
  }
}
