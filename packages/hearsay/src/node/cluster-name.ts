import { badOption, WireError } from 'hearsay-common'
import { decodeTags } from '../codec/index.ts'
import type { MemberView } from '../core/ports.ts'
import { instanceIn, readCluster } from './metadata.ts'
import type { AnyPlugin } from './plugin.ts'

/**
 * Tracks the name of a node's cluster. Knowing the name keeps the node from joining a second cluster and merging the
 * two. If no name is configured, the node adopts one from another member. It forgets the adopted name once no member
 * advertises it.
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
   * Returns the cluster name from a member's metadata. For a Consul agent, the cluster name is the `dc` tag. If this
   * node has no cluster name itself, it ignores `dc` tags, because it might be in a WAN pool that spans several
   * datacenters.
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
