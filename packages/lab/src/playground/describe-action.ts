import { plural } from 'hearsay-common'
import { nodeName } from '../layers/membership.ts'
import type { Command, Run } from './run.ts'

const MAX_NAMES = 3
/** The verb for each action, in singular and plural form. */
const VERBS = {
  crash: ['crashes', 'crash'],
  restart: ['restarts', 'restart'],
  pause: ['pauses', 'pause'],
  resume: ['resumes', 'resume'],
  leave: ['leaves the cluster', 'leave the cluster'],
  accuse: ['starts to report healthy members as failed', 'start to report healthy members as failed'],
  corrupt: ['starts to publish invalid messages', 'start to publish invalid messages'],
  withhold: ['stops forwarding', 'stop forwarding'],
  none: ['is honest again', 'are honest again'],
} as const

/** Returns the noun for what the nodes send in a run: "rumor", "write", "order" or "message". */
export function nounOf({ protocol }: Run): string {
  return { rumor: 'rumor', store: 'write', sale: 'order' }[protocol as string] ?? 'message'
}

/** Describes an action of a run in a sentence. */
export function describeAction(action: Command, run: Run): string {
  const noun = nounOf(run)
  switch (action.kind) {
    case 'partition': {
      const sides = action.groups.map(namesOf)
      const last = action.groups.flat().length === run.nodes ? sides.pop() : 'the other nodes'
      return `A partition separates ${sides.join(' and ') || namesOf([])} from ${last}.`
    }
    case 'heal':
      return 'The partition heals.'
    case 'loss':
      return `The network now loses ${Number((100 * action.probability).toFixed(1))}% of the packets.`
    case 'latency':
      return `The latency is now ${action.latencyMs} ms.`
    case 'publish':
      return `${nodeName(action.node)} publishes a ${noun}.`
    case 'write':
      return `${nodeName(action.node)} ${noun === 'order' ? 'gets an order' : 'is asked to write a key'}.`
    case 'burst':
      return `${nodeName(action.node)} ${noun === 'order' ? 'gets' : 'sends'} ${plural(action.count, noun)} within a second.`
    case 'slow': {
      const pace = action.delayMs === 0 ? 'no time' : `${action.delayMs} ms`
      return sentence(action.nodes, [`now needs ${pace} for each packet`, `now need ${pace} for each packet`])
    }
    default:
      return sentence(action.nodes, VERBS[action.kind === 'liar' ? action.lie : action.kind])
  }
}

function sentence(nodes: readonly number[], [one, several]: readonly [string, string]): string {
  return `${namesOf(nodes)} ${nodes.length === 1 ? one : several}.`
}

/** Returns the names of the nodes if there are only a few, and otherwise a count, such as "12 nodes". */
export function namesOf(nodes: readonly number[]): string {
  return nodes.length === 0 || nodes.length > MAX_NAMES ? `${nodes.length} nodes` : nodes.map(nodeName).join(', ')
}
