import type { HearsayNode, MessageTrace } from 'hearsay'
import type { TraceOptions } from 'hearsay/unstable/admin'

const MAX_TRACES = 100

/**
 * Returns a function that traces a message, and reports the same arrival times whenever it is asked again. Each trace
 * estimates the times from its own round trips, so two traces of one message would otherwise disagree.
 */
export function stableTraces(
  node: Pick<HearsayNode, 'trace'>,
): (id: string, options: TraceOptions) => Promise<MessageTrace> {
  const traces = new Map<string, MessageTrace>()
  return async (id, options) => {
    const latest = await node.trace(id, options)
    const trace = extend(traces.get(id) ?? latest, latest)
    traces.delete(id)
    traces.set(id, trace)
    if (traces.size > MAX_TRACES) traces.delete(traces.keys().next().value ?? '')
    return trace
  }
}

/** Adds the arrivals and duplicates that only the latest trace has found. */
function extend(earlier: MessageTrace, latest: MessageTrace): MessageTrace {
  const known = new Set(earlier.arrivals.map(({ member }) => member))
  const added = latest.arrivals.filter(({ member }) => !known.has(member))
  // Times count from the publication only if the publisher has responded. Otherwise, they cannot be combined.
  if (added.length > 0 && (earlier.publisher === undefined || latest.publisher === undefined)) return latest
  const duplicates = new Map(latest.arrivals.map((arrival) => [arrival.member, arrival.duplicates]))
  const kept = earlier.arrivals.map((one) => ({ ...one, duplicates: duplicates.get(one.member) ?? one.duplicates }))
  return {
    ...earlier,
    arrivals: [...kept, ...added].sort((a, b) => a.afterMs - b.afterMs),
    noRecord: latest.noRecord.filter((member) => !known.has(member)),
    silent: latest.silent.filter((member) => !known.has(member)),
  }
}
