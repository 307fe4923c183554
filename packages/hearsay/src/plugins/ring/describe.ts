import type { BaseNode } from '../../node/base-node.ts'
import type { RpcApi } from '../rpc/api.ts'
import { decodeStructured } from '../shared/structured-codec.ts'
import type { RingStats } from './api.ts'

/** The rpc method that returns a member's {@link RingReport}s, in the `structured` codec. */
export const DESCRIBE_METHOD = 'hearsay.ring.describe'

/** One member's part in one ring. */
export interface RingReport extends RingStats {
  /** The generation of each shard that was moved to the member. */
  readonly claims: ReadonlyMap<number, number>
}

/** Asks all live hearsay members for their rings. A member without the plugin, or that does not answer, has none. */
export async function describeRings(node: BaseNode & RpcApi, timeoutMs = 2000): Promise<Map<string, RingReport[]>> {
  const members = node
    .members()
    .filter(({ instance, status }) => instance !== undefined && status !== 'failed' && status !== 'left')
  const describe = async (name: string): Promise<RingReport[]> =>
    decodeStructured(await node.request(name, DESCRIBE_METHOD, '', { timeoutMs })) as RingReport[]
  return new Map(
    await Promise.all(members.map(async ({ name }) => [name, await describe(name).catch(() => [])] as const)),
  )
}
