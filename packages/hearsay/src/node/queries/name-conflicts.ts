import { encodeUtf8 } from '../../base/utf8.ts'
import { decodeNameHolder } from '../../codec/index.ts'
import type { NodeWarning } from '../api.ts'
import type { Runtime } from '../runtime.ts'
import { CONFLICT_QUERY } from './internal-query-handlers.ts'
import type { NodeQueries } from './node-queries.ts'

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
  readonly #node: { readonly name: string; readonly isClosed: boolean }
  readonly #runtime: Runtime
  readonly #queries: NodeQueries
  readonly #yieldName: (warning: NodeWarning) => void
  #isResolving = false

  /** @param yieldName - Called with the reason when the node must give up its name. */
  constructor(
    node: { readonly name: string; readonly isClosed: boolean },
    runtime: Runtime,
    queries: NodeQueries,
    yieldName: (warning: NodeWarning) => void,
  ) {
    this.#node = node
    this.#runtime = runtime
    this.#queries = queries
    this.#yieldName = yieldName
  }

  /** Handles another address claiming this node's name. */
  onConflict(): void {
    if (!this.#isResolving) void this.#resolve()
  }

  async #resolve(): Promise<void> {
    this.#isResolving = true
    const first = await this.#vote()
    await new Promise<void>((resolve) => this.#runtime.schedule(REVOTE_DELAY_MS, resolve))
    if (isLost(first) && !this.#node.isClosed) {
      const last = await this.#vote()
      if (isLost(last) && !this.#node.isClosed) this.#yieldName(this.#lostWarning(last))
    }
    this.#isResolving = false
  }

  async #vote(): Promise<Vote> {
    const { env, book } = this.#runtime
    let [responses, own] = [0, 0]
    for await (const { payload } of this.#queries.sendUnchecked(CONFLICT_QUERY, encodeUtf8(this.#node.name), {
      ack: false,
    })) {
      const holder = readHolder(payload)
      if (holder === undefined) continue
      responses++
      if (book.intern(holder.ip, holder.port) === env.self) own++
    }
    return { responses, own }
  }

  #lostWarning({ responses, own }: Vote): NodeWarning {
    const { name } = this.#node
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
