import type { Fault, Repetition } from 'hearsay/unstable'

/** Returns the fault with a changed duration, or undefined if it has no duration or the duration is unchanged. */
export function withDuration(fault: Fault, change: (ms: number) => number): Fault | undefined {
  if (!('durationMs' in fault) || fault.durationMs === undefined) return undefined
  const durationMs = change(fault.durationMs)
  return durationMs === fault.durationMs ? undefined : { ...fault, durationMs }
}

/**
 * Returns simpler variants of a fault, simplest first: without its trigger, without repetition, with fewer repetitions,
 * and without jitter.
 */
export function simplerFaults(fault: Fault): Fault[] {
  const { when, ...untriggered } = fault
  const { every, ...once } = fault
  const simpler = when === undefined ? [] : [untriggered]
  return every === undefined
    ? simpler
    : [...simpler, once, ...lessFrequent(every).map((less) => ({ ...fault, every: less }))]
}

/** The upper bound tried for an unlimited repetition. */
const MAX_TIMES = 1024

function lessFrequent(every: Repetition): Repetition[] {
  const repetitions: Repetition[] = []
  for (let times = 2; times < (every.times ?? MAX_TIMES); times *= 2) repetitions.push({ ...every, times })
  const { jitterMs, ...onTime } = every
  return jitterMs === undefined ? repetitions : [...repetitions, onTime]
}

/** Restricts a fault to the nodes below `count`. Returns undefined if it then affects no node. */
export function withoutNodesFrom(fault: Fault, count: number): Fault | undefined {
  const exists = (node: number): boolean => node < count
  if ('groups' in fault) {
    const groups = [fault.groups[0].filter(exists), fault.groups[1].filter(exists)] as const
    return groups.some((group) => group.length === 0) ? undefined : { ...fault, groups }
  }
  if ('nodes' in fault) {
    const nodes = fault.nodes?.filter(exists)
    if (nodes === undefined) return fault
    return nodes.length === 0 ? undefined : { ...fault, nodes }
  }
  return 'from' in fault || 'to' in fault ? withoutEnds(fault, exists) : fault
}

type LinkFault = Extract<Fault, { from?: readonly number[]; to?: readonly number[] }>

/** An empty list matches no node, whereas an omitted list matches all nodes. */
function withoutEnds(fault: LinkFault, exists: (node: number) => boolean): Fault | undefined {
  const from = fault.from?.filter(exists)
  const to = fault.to?.filter(exists)
  if (from?.length === 0 || to?.length === 0) return undefined
  return { ...fault, ...(from === undefined ? {} : { from }), ...(to === undefined ? {} : { to }) }
}
