import { BoundedMap } from 'hearsay-common'
import type { PeerTableEvent } from '../../membership/swim/detection-events.ts'
import type { PluginContext } from '../../node/plugin.ts'

const MAX_MEMBERS = 64
/**
 * How long a peer is given to add this node to its member table. If the entry is still missing after that, the peer has
 * refused this node.
 */
const MERGE_MS = 1000

/**
 * Detects members that respond to a join but do not admit this node. memberlist does not report a refusal to the
 * joining node. For example, a Consul agent in another datacenter silently omits the node from its member table.
 */
export class JoinRefusals {
  readonly #context: PluginContext
  /**
   * The members that left this node out of the last member table that they sent. `since` is the time of the first
   * omission.
   */
  readonly #unlisted = new BoundedMap<string, { readonly since: number; readonly isRefusal: boolean }>(MAX_MEMBERS)

  constructor(context: PluginContext) {
    this.#context = context
    context.membership.swim.on('member-gone', ({ member }) => void this.#unlisted.delete(member.node))
  }

  /** The names of the live members that exchanged state with this node but did not add it to their member tables. */
  get members(): string[] {
    return [...this.#unlisted.keys()].filter((name) => this.#unlisted.get(name)?.isRefusal).toSorted()
  }

  onTable({ peer, listsSelf }: PeerTableEvent): void {
    const { host, membership } = this.#context
    const name = membership.nameOf(peer)
    if (name === undefined) return
    if (listsSelf) return void this.#unlisted.delete(name)
    const since = this.#unlisted.get(name)?.since ?? host.now()
    const isRefusal = host.now() - since >= MERGE_MS
    this.#unlisted.set(name, { since, isRefusal })
    if (!isRefusal) return
    const message = `${name} does not list this node as a member after a state exchange, so it has probably refused it: check its log`
    this.#context.warn({ code: 'ERR_JOIN_REFUSED', message, peer: membership.addressOf(peer) })
  }
}
