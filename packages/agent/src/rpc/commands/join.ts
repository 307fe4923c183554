import { list } from '../../../../hearsay/src/codec/msgpack/containers.ts'
import { bool, int, text } from '../../../../hearsay/src/codec/msgpack/kinds.ts'
import { struct } from '../../../../hearsay/src/codec/msgpack/struct.ts'
import type { JoinResult } from '../../../../hearsay/src/node/api.ts'
import type { HearsayNode } from '../../../../hearsay/src/node/hearsay-node.ts'
import type { Command } from '../command.ts'

interface JoinRequest {
  Existing: readonly string[]
  Replay: boolean
}

interface JoinBody {
  /** How many have answered. */
  Num: number
}

/** Joins the cluster of others. It counts as done if one of them has answered. */
export const join: Command<JoinRequest, JoinBody> = {
  request: struct<JoinRequest>([
    ['Existing', list(text)],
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

/** What cannot be read as an address has failed like one where nobody answers. */
async function joinOne(node: HearsayNode, address: string, replay: boolean): Promise<JoinResult> {
  try {
    return await node.join(address, { replay })
  } catch (error) {
    return { joined: [], failed: [{ address, reason: (error as Error).message }] }
  }
}

/** In the form that Serf's agents give to several errors. */
function describe(failed: JoinResult['failed']): string {
  const count = failed.length === 1 ? '1 error' : `${failed.length} errors`
  const lines = failed.map(({ address, reason }) => `\t* Failed to join ${address}: ${reason}\n`)
  return `${count} occurred:\n${lines.join('')}\n`
}
