import { type Action, checkRun, PROTOCOLS, type ProtocolId, type Run, type RunInput } from 'hearsay-lab/internal'

const MESSAGES = 8

/** The settings of each protocol's example run. They make packets slow enough to follow by eye. */
const PACE: Partial<Record<ProtocolId, Omit<RunInput, 'protocol'>>> = {
  rumor: { network: { latencyMs: 450 }, settings: { roundMs: 600, stop: 'feedback-counter', k: 5 } },
  hyparview: { network: { latencyMs: 400 } },
  plumtree: { network: { latencyMs: 400 } },
  gossipsub: { network: { latencyMs: 400 } },
}

/**
 * Returns an example run for a protocol. The run needs no user input: it sends a few messages, or crashes a node if the
 * protocol has no messages.
 */
export function exampleRun(protocol: ProtocolId): Run {
  const nodes = PROTOCOLS[protocol].nodes.default
  const kind = (['publish', 'write'] as const).find((name) => PROTOCOLS[protocol].actions.includes(name))
  const [firstMs, periodMs] = protocol === 'rumor' ? [0, 15_000] : [500, 4000]
  const actions: Action[] =
    kind === undefined
      ? [{ at: 3000, kind: 'crash', nodes: [nodes >> 1] }]
      : Array.from({ length: MESSAGES }, (_, i) => ({ at: firstMs + i * periodMs, kind, node: 0 }))
  return checkRun({ protocol, nodes, actions, network: { latencyMs: 100 }, ...PACE[protocol] })
}

/** The run that a first visit shows. */
export const DEFAULT_RUN: Run = exampleRun('rumor')
