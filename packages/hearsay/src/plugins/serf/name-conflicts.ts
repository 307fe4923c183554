import type { NodeWarning } from '../../base/errors.ts'
import { decodeUtf8, encodeUtf8 } from '../../base/utf8.ts'
import { decodeNameHolder, encodeNameHolder } from '../../codec/index.ts'
import type { PluginContext } from '../../node/plugin.ts'
import type { QueryEngine } from './query-engine.ts'

/** The query that asks each member which address owns a name. */
const CONFLICT_QUERY = '_serf_conflict'
/**
 * The delay between the two votes, in milliseconds. The loser may be a restarted instance of the member: peers need up
 * to 30 seconds to mark the old instance failed, and memberlist waits another 30 seconds before it releases the name.
 */
const REVOTE_DELAY_MS = 120_000

interface Vote {
  readonly responses: number
  /** The number of responses that map the name to this node's address. */
  readonly own: number
}

/**
 * Resolves name conflicts by a vote among the members, as Serf does. Otherwise two nodes with the same name would
 * refute each other forever. Unlike in Serf, a node gives up its name only after losing a second vote, and keeps it if
 * no member responds.
 */
export class NameConflicts {
  readonly #context: PluginContext
  readonly #queries: QueryEngine
  #isResolving = false

  constructor(context: PluginContext, queries: QueryEngine) {
    this.#context = context
    this.#queries = queries
  }

  /** Responds to other members' votes, and starts a vote when another address claims this node's name. */
  listen(): void {
    const { node, settings, membership } = this.#context
    this.#queries.handle(CONFLICT_QUERY, (payload) => this.#holderOf(decodeUtf8(payload)))
    if (!settings.serf.enabled || !settings.serf.closeOnNameConflict) return
    membership.swim.on('name-conflict', ({ member }) => {
      if (member.node === node.name && !this.#isResolving) void this.#resolve()
    })
  }

  /** Encodes the address that this node has on record for a name. A node does not vote on its own name. */
  #holderOf(name: string): Uint8Array | undefined {
    const { node, membership } = this.#context
    if (name === node.name) return undefined
    const [member, peer] = [node.member(name), membership.peerOf(name)]
    if (member === undefined || peer === undefined) return encodeNameHolder(undefined)
    const { port, tags, versions } = member
    const status = member.status === 'suspect' ? 'alive' : member.status
    return encodeNameHolder({ name, ip: membership.addresses.addressOf(peer).ip, port, tags, versions, status })
  }

  async #resolve(): Promise<void> {
    const { node, host } = this.#context
    this.#isResolving = true
    const first = await this.#vote()
    await new Promise<void>((resolve) => host.schedule(REVOTE_DELAY_MS, resolve))
    if (isLost(first) && !node.isClosed) {
      const last = await this.#vote()
      if (isLost(last) && !node.isClosed) {
        this.#context.warn(this.#lostWarning(last))
        await node.close() // the cluster would attribute a graceful leave to the member that keeps the name
      }
    }
    this.#isResolving = false
  }

  async #vote(): Promise<Vote> {
    const { node, membership } = this.#context
    let [responses, own] = [0, 0]
    for await (const { payload } of this.#queries.sendUnchecked(CONFLICT_QUERY, encodeUtf8(node.name), {
      ack: false,
    })) {
      const holder = readHolder(payload)
      if (holder === undefined) continue
      responses++
      if (membership.addresses.peerAt(holder.ip, holder.port) === membership.self) own++
    }
    return { responses, own }
  }

  #lostWarning({ responses, own }: Vote): NodeWarning {
    const { name } = this.#context.node
    const message = `${responses - own} of ${responses} members know ${name} at another address: this node is closing; give it a unique name`
    return { code: 'ERR_NAME_LOST', message }
  }
}

/**
 * Returns whether this node lacks a majority of the responses, as Serf counts it. A vote with no responses is not lost.
 */
function isLost({ responses, own }: Vote): boolean {
  return responses > 0 && own < Math.floor(responses / 2) + 1
}

/** Returns `undefined` if the responder does not know the name or the response is malformed. */
function readHolder(payload: Uint8Array): { readonly ip: Uint8Array; readonly port: number } | undefined {
  try {
    const holder = decodeNameHolder(payload)
    return holder !== undefined && (holder.ip.length === 4 || holder.ip.length === 16) ? holder : undefined
  } catch {
    return undefined
  }
}
