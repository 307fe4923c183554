import type { MemberGoneEvent, MemberView } from '../../packages/hearsay/src/core/ports.ts'
import type { Swim } from '../../packages/hearsay/src/protocols/index.ts'
import type { Invariant, Simulation, SimNode } from '../../packages/hearsay/src/sim/index.ts'
import type { ObservedCluster } from '../../packages/lab/src/experiments/scenario/agreement.ts'
import { nodeName } from '../../packages/lab/src/layers/membership.ts'

/** After the faults, every node lists exactly the live nodes as alive. */
export const AGREEMENT = { name: 'live nodes agree', kind: 'eventually' } as const
/** Without faults, every broadcast queue drains. */
export const QUEUES_DRAIN = { name: 'queues drain', kind: 'eventually' } as const

/** Describes a difference between a node's member list and the actual live nodes, if there is one. */
export function disagreement({ sim, layers }: ObservedCluster): string | undefined {
  const up = sim.nodes.filter((node) => node.state === 'up')
  const liveNames = new Set(up.map((node) => nodeName(node.index)))
  for (const node of up) {
    const swim = swimAt(layers, node)
    const seen = [...swim.members()].filter((member) => member.state === 'alive').map((member) => member.node)
    const missing = [...liveNames].filter((name) => !seen.includes(name))
    const surplus = seen.filter((name) => !liveNames.has(name))
    if (missing.length > 0) return `${swim.node} does not see ${missing.join(', ')} alive (${liveNames.size} live)`
    if (surplus.length > 0) return `${swim.node} sees ${surplus.join(', ')} as alive, but they are down`
  }
  return undefined
}

/**
 * Tracks the nodes whose broadcast queue has never been seen empty. With packet loss and extreme settings, probes keep
 * causing updates, so all queues are rarely empty at once, but each must drain from time to time.
 */
export class UndrainedQueues {
  readonly #cluster: ObservedCluster
  readonly #undrained: Set<SimNode>

  constructor(cluster: ObservedCluster) {
    this.#cluster = cluster
    this.#undrained = new Set(cluster.sim.nodes)
  }

  /** Polls the queues. Describes a running node whose queue has not drained yet, if there is one. */
  poll(): string | undefined {
    const { sim, layers } = this.#cluster
    const queuedAt = (node: SimNode): number => swimAt(layers, node).queuedBroadcasts
    const up = sim.nodes.filter((node) => node.state === 'up')
    for (const node of this.#undrained) {
      const isDrained = node.state !== 'up' || up.length === 1 || queuedAt(node) === 0
      if (isDrained) this.#undrained.delete(node)
    }
    const [first] = this.#undrained
    if (first === undefined) return undefined
    return `${nodeName(first.index)} has not drained its broadcast queue since the faults ended (${queuedAt(first)} queued)`
  }
}

function swimAt(layers: ObservedCluster['layers'], { index }: SimNode): Swim {
  return layers[index]?.swim as Swim
}

/**
 * An invariant: a member's incarnation never decreases in a table while the member is live there. A dead member may be
 * removed and start over.
 */
export function incarnationsNeverFall({ sim, layers }: ObservedCluster): Invariant<Simulation> {
  const known = new Map<string, number>()
  let fall: string | undefined
  const see = (node: SimNode, { node: name, incarnation, state }: MemberView): void => {
    const key = `${node.index}/${node.processes}/${name}`
    const before = known.get(key) ?? 0
    if (incarnation < before) {
      fall ??= `${nodeName(node.index)} lowered the incarnation of ${name} from ${before} to ${incarnation}`
    }
    if (state === 'alive' || state === 'suspect') known.set(key, incarnation)
    else known.delete(key)
  }
  sim.onEvent((node, event) => {
    if (event.type === 'member-gone') see(node, (event as MemberGoneEvent).member)
  })
  const check = (): string | undefined => {
    for (const node of sim.nodes) {
      if (node.state !== 'up') continue
      for (const member of swimAt(layers, node).members()) see(node, member)
    }
    return fall
  }
  return { name: 'incarnations never decrease', check, everyMs: 500 }
}
