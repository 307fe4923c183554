import { utf8Length } from '../../base/utf8.ts'
import { decodeKeyAnswer, encodeKeyRequest, type KeyAnswer, WireError } from '../../codec/index.ts'
import type { Member } from '../api.ts'
import { HearsayError } from '../errors.ts'
import type { NodeQueries } from '../queries/node-queries.ts'
import type { QueryOptions } from '../queries/query-api.ts'
import { KEY_QUERIES, type KeyDeed } from './key-answers.ts'

/** A query may be lost, and all of these may be asked twice. */
const TRIES = 3
/** Room for names in a query, bytes; if there are more, all are asked again. */
const NAMES_BYTES = 512
const NO_KEY = new Uint8Array(0)

/** The node that asks. */
export interface AskingNode {
  readonly name: string
  readonly isClosed: boolean
  members(): readonly Member[]
  member(name: string): Member | undefined
}

/** Whom to ask, for how long, and how often those who say nothing. */
export interface SurveyOptions extends Pick<QueryOptions, 'nodes' | 'timeoutMs' | 'signal'> {
  readonly tries?: number
}

/** Answers by member; undefined for those who are there and have said nothing. */
export type Answers = ReadonlyMap<string, KeyAnswer | undefined>

/** Asks members about their keys, and again those who do not answer. */
export class KeySurvey {
  readonly #node: AskingNode
  readonly #queries: NodeQueries

  constructor(node: AskingNode, queries: NodeQueries) {
    this.#node = node
    this.#queries = queries
  }

  /** @throws HearsayError ERR_ABORTED, ERR_CLOSED */
  async ask(deed: KeyDeed, key: Uint8Array = NO_KEY, options: SurveyOptions = {}): Promise<Answers> {
    const { tries = TRIES, nodes, ...rest } = options
    const answers = new Map<string, KeyAnswer | undefined>()
    let whom = nodes
    for (let i = 0; i < tries; i++) {
      this.#assertWanted(options.signal)
      await this.#askOnce(deed, key, { ...rest, ...(whom === undefined ? {} : { nodes: whom }) }, answers)
      const silent = [...answers].filter(([, answer]) => answer === undefined).map(([name]) => name)
      if (silent.length === 0) break
      whom = utf8Length(silent.join('')) <= NAMES_BYTES ? silent : nodes
    }
    this.#assertWanted(options.signal)
    return new Map([...answers].filter(([name, answer]) => answer !== undefined || isLive(this.#node.member(name))))
  }

  async #askOnce(
    deed: KeyDeed,
    key: Uint8Array,
    options: QueryOptions,
    answers: Map<string, KeyAnswer | undefined>,
  ): Promise<void> {
    const query = this.#queries.askAny(KEY_QUERIES[deed], encodeKeyRequest(key), { ack: false, ...options })
    for await (const { from, payload } of query) answers.set(from, read(payload))
    for (const name of (await query.summary).silent) if (!answers.has(name)) answers.set(name, undefined)
  }

  #assertWanted(signal: AbortSignal | undefined): void {
    if (this.#node.isClosed) throw new HearsayError('ERR_CLOSED', `node ${this.#node.name} is closed`)
    if (signal?.aborted === true) {
      throw new HearsayError('ERR_ABORTED', 'the change of keys was aborted', { cause: signal.reason })
    }
  }
}

/** Whether a member is there, and can be asked. */
export function isLive(member: Member | undefined): boolean {
  return member !== undefined && member.status !== 'failed' && member.status !== 'left'
}

/** Why a member has not done what it was asked for; undefined if it has. */
export function faultOf(answer: KeyAnswer | undefined): string | undefined {
  if (answer === undefined) return 'has not answered'
  return answer.isDone ? undefined : answer.message || 'has refused'
}

function read(payload: Uint8Array): KeyAnswer {
  try {
    return decodeKeyAnswer(payload)
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    return { isDone: false, message: `its answer cannot be read: ${error.message}`, keys: [], primaryKey: '' }
  }
}
