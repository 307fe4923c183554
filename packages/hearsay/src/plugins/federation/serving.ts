import { HearsayError } from '../../base/errors.ts'
import type { Catalog } from '../catalog/api.ts'
import type { Context } from '../shared/context.ts'
import { GATEWAY_SERVICE, type History } from './wire.ts'

/** How long a gateway that restarted without seeds waits for its LAN pool to find it. Members retry every 30 seconds. */
const REJOIN_MS = 45_000
/** How long it then waits for the services of the members, and for its own. */
const SETTLE_MS = 3000

/** Decides whether a gateway's catalog is good enough to stand for its datacenter. */
export class ServingGuard {
  /** Whether the LAN pool had other live members at the last {@link update}. */
  hasPeers = false
  readonly #context: Context
  readonly #catalog: Catalog
  readonly #startedAt: number
  /** Whether the node started a pool of its own, so that its catalog was ready without having been copied. */
  #isFounder = false
  #firstPeerAt: number | undefined
  #isCutOff = false

  constructor(context: Context, catalog: Catalog) {
    this.#context = context
    this.#catalog = catalog
    this.#startedAt = context.host.elapsed()
    context.hook('start', () => {
      void context.node.ready.then(() => (this.#isFounder = context.node.stats().liveMembers <= 1))
    })
  }

  /** @param siblings - The live gateways of this datacenter in the WAN pool. */
  update(siblings: readonly string[]): void {
    const statuses = this.#context.node.members().map(({ status }) => status)
    const alive = statuses.filter((status) => status === 'alive').length
    this.hasPeers = alive > 1
    if (this.hasPeers) this.#firstPeerAt ??= this.#context.host.elapsed()
    const isSplit = this.#catalog.view
      .instances(GATEWAY_SERVICE)
      .some(({ status, meta }) => status === 'critical' && siblings.includes(meta['wan'] ?? ''))
    this.#isCutOff = isSplit && alive < statuses.filter((status) => status === 'failed' || status === 'suspect').length
  }

  /** @throws {HearsayError} `ERR_NOT_CAUGHT_UP`, or `ERR_UNAVAILABLE` if another gateway sees more of the LAN pool. */
  check(history: History | undefined): void {
    const { host, node } = this.#context
    if (this.#isCutOff) throw new HearsayError('ERR_UNAVAILABLE', `gateway ${node.name} is cut off from its LAN pool`)
    const uptimeMs = host.elapsed() - this.#startedAt
    const isRestart = this.#isFounder && history !== undefined && history.knownForMs > 1.01 * uptimeMs
    const rejoinedAt = history?.hadPeers === true ? (this.#firstPeerAt ?? Infinity) : this.#startedAt
    if (
      !this.#catalog.isReady ||
      (isRestart && uptimeMs < Math.min(REJOIN_MS, rejoinedAt - this.#startedAt + SETTLE_MS))
    )
      throw new HearsayError('ERR_NOT_CAUGHT_UP', `gateway ${node.name} does not have its datacenter's catalog yet`)
  }
}
