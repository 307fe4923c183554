import type { Rng } from 'hearsay-common'
import type { Body, Json } from '../../../packages/lab/src/maelstrom/index.ts'
import { CallError, type EmulatedNetwork } from './emulated-network.ts'

/** The part of the network that clients use. */
export type Network = Pick<EmulatedNetwork, 'call'> & { readonly nodes: readonly { readonly name: string }[] }

/** The client behavior and checker for one workload. */
export interface WorkloadTest {
  /** Runs before the first operation. */
  readonly setUp?: (network: Network) => Promise<void>
  /** Performs one client operation and records it for the checker. Resolves whatever the outcome. */
  readonly operate: (network: Network, node: number, random: Rng) => Promise<void>
  /** Reads a node's final state as a canonical string. Absent if the workload has no shared state. */
  readonly readState?: (network: Network, node: number) => Promise<string>
  /** Returns the violations found. Call it after the final read of every node. */
  readonly verdict: () => string[]
}

/** The outcome of an operation. */
export type CallOutcome =
  | { readonly kind: 'ok'; readonly body: Body }
  | { readonly kind: 'fail' | 'info'; readonly error: string }

/** Sends a request, and returns an error reply as an outcome instead of throwing. */
export async function ask(network: Network, node: number, request: Body): Promise<CallOutcome> {
  try {
    return { kind: 'ok', body: await network.call(node, request) }
  } catch (error) {
    if (!(error instanceof CallError)) throw error
    return { kind: error.isDefinite ? 'fail' : 'info', error: error.message }
  }
}

/** Returns a field of the reply, or `undefined` if the operation failed. */
export function fieldOf(outcome: CallOutcome, field: string): Json | undefined {
  return outcome.kind === 'ok' ? outcome.body[field] : undefined
}
