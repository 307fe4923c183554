import type { HearsayNode, JoinResult } from 'hearsay'
import { bool, int, listOf, struct, text } from 'hearsay-common/msgpack'
import type { RpcCommand } from '../command.ts'

interface JoinRequest {
  Existing: readonly string[]
  Replay: boolean
}

interface JoinBody {
  /** The number of addresses that were joined. */
  Num: number
}

/** Joins a cluster. Succeeds if at least one address responds. */
export const join: RpcCommand<JoinRequest, JoinBody> = {
  request: struct<JoinRequest>([
    ['Existing', listOf(text)],
    ['Replay', bool],
  ]),
  body: struct<JoinBody>([['Num', int]]),
  run: async ({ agent }, { Existing, Replay }) => {
    const results = await Promise.all(Existing.map((address) => joinOne(agent.node, address, Replay)))
    const Num = results.flatMap(({ joined }) => joined).length
    const failed = results.flatMap((result) => result.failed)
    return Num > 0 || failed.length === 0 ? { body: { Num } } : { body: { Num }, error: describe(failed) }
  },
}

/** Joins one address. If the address is invalid, returns a failed result instead of throwing. */
async function joinOne(node: HearsayNode, address: string, replay: boolean): Promise<JoinResult> {
  try {
    return await node.join(address, { replay })
  } catch (error) {
    return { joined: [], failed: [{ address, reason: (error as Error).message }] }
  }
}

/** Formats the failures as Serf agents do. */
function describe(failed: JoinResult['failed']): string {
  const count = failed.length === 1 ? '1 error' : `${failed.length} errors`
  const lines = failed.map(({ address, reason }) => `\t* Failed to join ${address}: ${reason}\n`)
  return `${count} occurred:\n${lines.join('')}\n`
}
