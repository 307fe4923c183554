import { badOption, WireError } from 'hearsay-common'
import { decodeTags } from '../codec/index.ts'
import type { MemberView } from '../core/ports.ts'
import { instanceIn, readCluster } from './metadata.ts'
import type { AnyPlugin } from './plugin.ts'

/**
 * Tracks the name of a node's cluster. If no name is configured, the node adopts one from another member. The name
 * keeps the node from joining a second cluster, which would merge the two clusters. The node forgets the name once no
 * member advertises it.
 */
export class ClusterName {
  /** The cluster name that a plugin has configured for this node. */
  readonly own: string | undefined
  current: string | undefined
  readonly #holders = new Set<string>()

  /** @throws {HearsayError} `ERR_BAD_OPTION` */
  constructor(plugins: readonly AnyPlugin[]) {
    const names = [...new Set(plugins.flatMap(({ cluster }) => cluster ?? []))]
    if (names.length > 1 || names.some((name) => !/^[\w-]{1,63}$/.test(name)))
      throw badOption(
        `the plugins name the cluster "${names.join('" and "')}": give it one name of 1 to 63 letters, digits, "-" and "_"`,
      )
    this.own = this.current = names[0]
  }

  /**
   * Returns the cluster name from a member's metadata. A Consul agent's cluster name is its `dc` tag. A node without a
   * cluster name ignores that tag, because the node might be in a WAN pool with several `dc` values.
   */
  of(meta: Uint8Array): string | undefined {
    if (this.own === undefined || instanceIn(meta) !== undefined) return readCluster(meta)
    try {
      const { role, dc } = decodeTags(meta)
      return role === 'node' || role === 'consul' ? dc : undefined
    } catch (error) {
      if (error instanceof WireError) return undefined
      throw error
    }
  }

  /**
   * Updates the cluster name that this node has adopted from other members. Call it when a member joins, changes,
   * leaves or is reaped.
   */
  onMember({ node, meta }: Pick<MemberView, 'node' | 'meta'>, isGone: boolean): void {
    if (this.own !== undefined) return
    const name = isGone ? undefined : readCluster(meta)
    this.current ??= name
    if (name !== undefined && name === this.current) this.#holders.add(node)
    else if (this.#holders.delete(node) && this.#holders.size === 0) this.current = undefined
  }
}
