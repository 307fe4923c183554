import type { Finding } from 'hearsay'
import { errorMessage } from 'hearsay-common'
import type { Catalog } from 'hearsay/plugins'
import type { ExternalNode } from 'hearsay/unstable/admin'
import { exportCluster, manifestOf } from './export.ts'
import type { ClusterState } from './objects.ts'
import { problem } from './problems.ts'

/**
 * If an agent cannot reach the API server, it keeps its exports for this long, and then lets another agent take over.
 * During the delay, the other agent can find out whether it has lost the server too.
 */
const WITHDRAW_AFTER_MS = 40_000

/** Adds a Kubernetes cluster to the catalog as an external node, along with the cluster's exported Services. */
export class Exporter {
  problems: readonly Finding[] = []
  readonly #catalog: Catalog
  readonly #expireAfterMs: number
  #listed: Required<Pick<ExternalNode, 'name' | 'address' | 'services'>> | undefined
  #staleSince: number | undefined
  #retainedAs: 'stale' | 'expired' | undefined

  constructor(catalog: Catalog, expireAfterMs: number) {
    this.#catalog = catalog
    this.#expireAfterMs = expireAfterMs
  }

  /** Whether the exported catalog entries are up to date with the Kubernetes cluster. */
  get isCurrent(): boolean {
    return this.#listed !== undefined && this.#staleSince === undefined
  }

  /**
   * Publishes the current state of the Kubernetes cluster to the catalog. If the catalog rejects the update, {@link
   * isCurrent} becomes false.
   */
  publish(cluster: Pick<ExternalNode, 'name' | 'address'>, state: ClusterState, now: number): void {
    const { services, problems } = exportCluster(state, this.#catalog.view.instancesOn(cluster.name))
    this.problems = problems
    try {
      this.#catalog.registerNode({ ...cluster, services: [...services, manifestOf(services, true)] })
    } catch (error) {
      this.problems = [
        ...problems,
        problem('ERR_KUBERNETES_SKIPPED', `the export is not updated: ${errorMessage(error)}`),
      ]
      this.#staleSince ??= now
      return
    }
    if (this.#listed !== undefined && this.#listed.name !== cluster.name)
      this.#catalog.deregisterNode(this.#listed.name)
    this.#listed = { ...cluster, services }
    this.#staleSince = this.#retainedAs = undefined
  }

  /**
   * Keeps this agent's last exported services in the catalog while they cannot be updated. They are marked as stale at
   * first, and as expired later.
   * @param isReplaced - Whether another agent is now exporting the same Kubernetes cluster. If so, this agent removes
   *   its exports after a delay.
   */
  retain(isReplaced: boolean, now: number): void {
    if (this.#listed === undefined) return
    const ageMs = now - (this.#staleSince ??= now)
    const { name, address, services } = this.#listed
    if (isReplaced && ageMs >= Math.min(WITHDRAW_AFTER_MS, this.#expireAfterMs / 2)) {
      this.#catalog.deregisterNode(name)
      this.#listed = undefined
      return
    }
    const state = ageMs < this.#expireAfterMs ? 'stale' : 'expired'
    if (state === this.#retainedAs) return
    this.#retainedAs = state
    const expired = { id: 'kubernetes', name: 'Export has expired', status: 'critical' } as const
    const checks = state === 'stale' ? [] : [expired]
    this.#catalog.registerNode({ name, address, checks, services: [...services, manifestOf(services, false)] })
  }
}
