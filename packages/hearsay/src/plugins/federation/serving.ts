import { HearsayError } from '../../base/errors.ts'
import type { Catalog } from '../catalog/api.ts'
import type { Context } from '../shared/context.ts'
import { GATEWAY_SERVICE, MAX_WITNESSES } from './wire.ts'

/** How long a restarted gateway waits for its LAN pool to find it. Members retry every 30 seconds. */
const REJOIN_MS = 45_000
/** How long it then waits for the services of the members, and for its own. */
const SETTLE_MS = 3000

/**
 * Decides whether a gateway's catalog is good enough to stand for its datacenter. Nodes that restart together can form a
 * pool of their own, whose catalog is ready but empty. So callers name witnesses: the instance ids of some members that
 * the LAN pool had when it last answered them. A gateway that has just started serves only once it has one of those.
 */
export class ServingGuard {
  readonly #context: Context
  readonly #catalog: Catalog
  readonly #startedAt: number
  /** By the instance id of each live member: the time from which the catalog is taken to have its services. */
  #settledAt = new Map<string, number>()
  #isCutOff = false

  constructor(context: Context, catalog: Catalog) {
    this.#context = context
    this.#catalog = catalog
    this.#startedAt = context.host.elapsed()
    context.hook('start', () => {
      // `catalog.isReady` waits for the members that the node has when it joins.
      void context.node.ready.then(() => (this.#settledAt = new Map(this.#live().map((id) => [id, 0]))))
    })
  }

  /** The witnesses to send to a caller, this node first. */
  get witnesses(): string[] {
    return [...new Set([this.#context.node.instance, ...this.#settledAt.keys()])].slice(0, MAX_WITNESSES)
  }

  /** @param siblings - The live gateways of this datacenter in the WAN pool. */
  update(siblings: readonly string[]): void {
    const statuses = this.#context.node.members().map(({ status }) => status)
    const alive = statuses.filter((status) => status === 'alive').length
    const settledAt = this.#context.host.elapsed() + SETTLE_MS
    this.#settledAt = new Map(this.#live().map((id) => [id, this.#settledAt.get(id) ?? settledAt]))
    const isSplit = this.#catalog.view
      .instances(GATEWAY_SERVICE)
      .some(({ status, meta }) => status === 'critical' && siblings.includes(meta['wan'] ?? ''))
    this.#isCutOff = isSplit && alive < statuses.filter((status) => status === 'failed' || status === 'suspect').length
  }

  /** @throws {HearsayError} `ERR_NOT_CAUGHT_UP`, or `ERR_UNAVAILABLE` if another gateway sees more of the LAN pool. */
  check(witnesses: readonly string[] = []): void {
    const { host, node } = this.#context
    if (this.#isCutOff) throw new HearsayError('ERR_UNAVAILABLE', `gateway ${node.name} is cut off from its LAN pool`)
    // A single witness was the only member, so there is nobody to wait for.
    const waitMs = witnesses.length === 0 ? 0 : witnesses.length === 1 ? SETTLE_MS : REJOIN_MS
    const servesAt = Math.min(this.#startedAt + waitMs, ...witnesses.map((id) => this.#settledAt.get(id) ?? Infinity))
    if (!this.#catalog.isReady || host.elapsed() < servesAt)
      throw new HearsayError('ERR_NOT_CAUGHT_UP', `gateway ${node.name} does not have its datacenter's catalog yet`)
  }

  #live(): string[] {
    const live = this.#context.node.members().filter(({ status }) => status === 'alive' || status === 'suspect')
    return live.flatMap(({ instance }) => instance ?? [])
  }
}
