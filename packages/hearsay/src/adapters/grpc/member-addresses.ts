import { type HostPort, parseAddress } from 'hearsay-common'
import type { Member } from '../../node/api.ts'
import type { PluginContext } from '../../node/plugin.ts'
import type { AddressSource, ServiceTarget } from './address-source.ts'

/**
 * How often to reread the member list while a member is leaving. Polling is needed because a canceled leave emits no
 * event.
 */
const RECHECK_MS = 1000

interface Watch {
  readonly target: ServiceTarget
  readonly listener: (addresses: readonly HostPort[]) => void
}

/**
 * Reads a service's addresses from the `grpc.SERVICE` tag of each member that is alive or suspected, including this
 * node.
 */
export class MemberAddresses implements AddressSource {
  readonly #context: PluginContext
  readonly #watches = new Set<Watch>()
  /** The last member list before the node closed. gRPC channels keep using this list afterwards. */
  #lastMembers: readonly Member[] | undefined
  #isScheduled = false
  #cancelRecheck: (() => void) | undefined

  constructor(context: PluginContext) {
    this.#context = context
    for (const type of ['join', 'update', 'leaving', 'leave', 'fail', 'reap'] as const)
      context.membership.serf.on(type, () => this.#schedule())
    context.hook('closing', () => void (this.#lastMembers = context.node.members()))
  }

  watch(target: ServiceTarget, listener: Watch['listener']): () => void {
    const watch = { target, listener }
    this.#watches.add(watch)
    this.#schedule()
    return () => void this.#watches.delete(watch)
  }

  explainEmpty({ service, tags }: ServiceTarget): string {
    const { node } = this.#context
    if (node.isClosed) return `hearsay node ${node.name} is closed`
    return `no live member has the tag ${[`grpc.${service}`, ...tags.map((tag) => tag.join('='))].join(' and ')}`
  }

  /**
   * Schedules an update of the addresses. The update is delayed until the node has tried to join the cluster, so that
   * gRPC calls made during startup do not fail.
   */
  #schedule(): void {
    if (this.#isScheduled || this.#watches.size === 0) return
    this.#isScheduled = true
    void this.#context.node.seedsTried.then(() => this.#refresh())
  }

  #refresh(): void {
    const { node, host } = this.#context
    this.#isScheduled = false
    const members = this.#lastMembers ?? node.members()
    this.#cancelRecheck?.()
    const hasLeaving = !node.isClosed && members.some(({ status }) => status === 'leaving')
    this.#cancelRecheck = hasLeaving ? host.schedule(RECHECK_MS, () => this.#schedule()) : undefined
    const live = members.filter(({ status }) => status === 'alive' || status === 'suspect')
    for (const { target, listener } of this.#watches) {
      const matching = live.filter(({ tags }) => target.tags.every(([name, value]) => tags[name] === value))
      listener(matching.flatMap((member) => this.#addressOf(member, `grpc.${target.service}`)))
    }
  }

  #addressOf({ name, host, address, tags }: Member, tag: string): HostPort[] {
    const value = tags[tag]
    if (value === undefined) return []
    try {
      return [parseAddress(/^\d+$/.test(value) ? `[${host}]:${value}` : value)]
    } catch {
      const message = `${name} gets no calls: its tag ${tag} is ${JSON.stringify(value)}, but must be PORT or HOST:PORT`
      this.#context.warn({ code: 'ERR_BAD_ADDRESS', message, peer: address })
      return []
    }
  }
}
