import { encodeUtf8 } from '../../base/utf8.ts'
import { decodeNameHolder } from '../../codec/index.ts'
import type { NodeWarning } from '../api.ts'
import type { Runtime } from '../runtime.ts'
import { CONFLICT } from './internal-answers.ts'
import type { NodeQueries } from './node-queries.ts'

/**
 * How long a node that has lost a vote stays, ms. It may be a new life of the member that the others know: they find the
 * old one dead within half a minute, and forget it after another one, which memberlist does before it lets others have
 * the name.
 */
const PATIENCE_MS = 120_000

interface Vote {
  readonly answers: number
  /** How many of them know the name at this node's address. */
  readonly own: number
}

/**
 * Two nodes of one name would accuse and refute each other for ever, so the members decide whose it is, as Serf has it.
 * Unlike Serf, a node that loses stays for a while and asks again, and one that nobody answers stays.
 */
export class NameConflicts {
  readonly #node: { readonly name: string; readonly isClosed: boolean }
  readonly #runtime: Runtime
  readonly #queries: NodeQueries
  readonly #yieldName: (warning: NodeWarning) => void
  #isSettling = false

  /** @param yieldName is told why the node must give its name up */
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

  /** Another address claims this node's name. */
  onConflict(): void {
    if (!this.#isSettling) void this.#settle()
  }

  async #settle(): Promise<void> {
    this.#isSettling = true
    const first = await this.#vote()
    await new Promise<void>((resolve) => this.#runtime.later(PATIENCE_MS, resolve))
    if (isLost(first) && !this.#node.isClosed) {
      const last = await this.#vote()
      if (isLost(last) && !this.#node.isClosed) this.#yieldName(this.#lostWarning(last))
    }
    this.#isSettling = false
  }

  async #vote(): Promise<Vote> {
    const { env, book } = this.#runtime
    let [answers, own] = [0, 0]
    for await (const { payload } of this.#queries.askAny(CONFLICT, encodeUtf8(this.#node.name), { ack: false })) {
      const holder = readHolder(payload)
      if (holder === undefined) continue
      answers++
      if (book.intern(holder.ip, holder.port) === env.self) own++
    }
    return { answers, own }
  }

  #lostWarning({ answers, own }: Vote): NodeWarning {
    const { name } = this.#node
    const message = `${answers - own} of ${answers} members know ${name} at another address: this node closes; rename it`
    return { code: 'ERR_NAME_LOST', message }
  }
}

/** A majority of the answers, as Serf counts it; without any there is nobody to believe. */
function isLost({ answers, own }: Vote): boolean {
  return answers > 0 && own < Math.floor(answers / 2) + 1
}

/** Undefined for members who know nobody of that name, and for what is no answer. */
function readHolder(payload: Uint8Array): { readonly ip: Uint8Array; readonly port: number } | undefined {
  try {
    const holder = decodeNameHolder(payload)
    return holder !== undefined && (holder.ip.length === 4 || holder.ip.length === 16) ? holder : undefined
  } catch {
    return undefined
  }
}
