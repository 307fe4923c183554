import { HearsayError } from 'hearsay'
import type { StrongEntry, StrongStore } from 'hearsay/plugins'
import type { StrongOperation } from 'hearsay/unstable/admin'
import type { AgentStores } from '../agent-stores.ts'
import { ConsulError } from '../consul/route.ts'
import { RequestError } from '../http/request-error.ts'
import { SCHEMA } from '../http/responses.ts'
import { consulIndex } from '../kv/consul-index.ts'
import { decodeValue, keyProblem } from '../kv/entry.ts'
import { KV_STORE } from '../kv/gossip-kv.ts'
import { readRecord, readRecords } from '../kv/gossip-records.ts'
import type { KvTarget } from '../kv/kv-target.ts'
import type { KvOperation } from '../kv/operations.ts'
import { toSession } from '../kv/sessions.ts'
import { FOLDERS } from '../kv/strong-reader.ts'
import { type KeySource, PAGE_ROWS, readPage } from './key-page.ts'
import { preview, PREVIEW_BYTES } from './preview.ts'
import type { KvSetBody, PageQuery } from './requests.ts'
import type { KvChangeResponse, KvKeysResponse, KvValueResponse, SessionsResponse } from './responses.ts'
import type { AgentNode } from '../options.ts'

const READ_TIMEOUT_MS = 2000
/** The maximum number of records to read when listing sessions or locks. */
const MAX_RECORDS = 1000
const DONE = { schema: SCHEMA, done: true } as const

/** Lists the keys of the Consul-compatible KV API in pages, for the dashboard. Listing has no side effects. */
export class KvBrowser {
  readonly #node: AgentNode
  readonly #kv: KvTarget
  readonly #stores: AgentStores

  constructor(node: AgentNode, kv: KvTarget, stores: AgentStores) {
    this.#node = node
    this.#kv = kv
    this.#stores = stores
  }

  async keys(query: PageQuery): Promise<KvKeysResponse> {
    const { strong } = this.#kv
    if (strong !== undefined)
      return { ...(await readPage(strongKeys(strong.store, query.prefix), query)), backend: 'strong', isComplete: true }
    const store = await this.#stores.peek(KV_STORE)
    const source: KeySource = function* (after) {
      for (const { key, value } of readRecords(store, query.prefix, after)) yield [key, value]
    }
    const { isComplete = true } = this.#node.stores().find(({ name }) => name === KV_STORE) ?? {}
    return { ...(await readPage(source, query)), backend: 'gossip', isComplete }
  }

  async get(key: string): Promise<KvValueResponse> {
    const { strong } = this.#kv
    const [[entry] = []] = strong === undefined ? [] : await read(strong.store, { type: 'get', key: FOLDERS.kv + key })
    const stored =
      strong === undefined ? readRecord(await this.#stores.peek(KV_STORE), key) : entry && decodeValue(entry.value)
    const { value, flags = 0n, session = '' } = stored ?? {}
    return {
      schema: SCHEMA,
      value: value === undefined ? null : preview(value, PREVIEW_BYTES.value, 'bytes'),
      flags: String(flags),
      modifyIndex: strong === undefined ? null : consulIndex(entry?.modRevision ?? 0),
      session: session || null,
    }
  }

  async set({ key, payload, cas, ...body }: KvSetBody): Promise<KvChangeResponse> {
    const value = Buffer.from(payload)
    const flags = BigInt(body.flags)
    const problem = BigInt.asUintN(64, flags) === flags ? keyProblem(key) : 'flags must fit into 64 bits'
    if (problem !== undefined) throw new RequestError(400, 'ERR_BAD_REQUEST', problem)
    const operation = { verb: cas === undefined ? 'set' : 'cas', key, value, flags }
    return this.#apply(operation, cas, () => this.#kv.gossip.put(key, value, flags))
  }

  delete(key: string, cas: number | undefined): Promise<KvChangeResponse> {
    return this.#apply({ verb: cas === undefined ? 'delete' : 'delete-cas', key }, cas, () =>
      this.#kv.gossip.delete({ key }),
    )
  }

  async sessions(): Promise<SessionsResponse> {
    const { strong } = this.#kv
    if (strong === undefined) return { schema: SCHEMA, backend: 'gossip', sessions: [], isTruncated: false }
    const get = (prefix: string): StrongOperation => ({ type: 'get', prefix, limit: MAX_RECORDS })
    const [records = [], held = []] = await read(strong.store, get(FOLDERS.session), get(FOLDERS.held))
    const keys = new Set(records.map(({ key }) => key))
    // At the limit, the last session may lack its second record.
    const complete = records
      .slice(0, MAX_RECORDS - 1)
      .filter(({ key }) => !/[@/]/.test(key.slice(FOLDERS.session.length)))
    const sessions = complete.map(toSession).map(({ id, name, node, ttl }) => {
      const prefix = `${FOLDERS.held}${id}/`
      const locks = held.flatMap(({ key }) => (key.startsWith(prefix) ? key.slice(prefix.length) : []))
      return { id, name: name.slice(0, 200), node, ttl, isValid: keys.has(`${FOLDERS.session}${id}/valid`), locks }
    })
    return {
      schema: SCHEMA,
      backend: 'strong',
      sessions,
      isTruncated: [records.length, held.length].includes(MAX_RECORDS),
    }
  }

  async endSession(id: string): Promise<KvChangeResponse> {
    const sessions = this.#kv.strong?.sessions
    const session = await sessions?.get(id)
    if (session === undefined) throw new RequestError(404, 'ERR_NO_SUCH_KEY', `there is no session ${id}`)
    await sessions?.destroy(session)
    return DONE
  }

  async #apply(
    operation: KvOperation,
    cas: number | undefined,
    gossip: () => Promise<void>,
  ): Promise<KvChangeResponse> {
    const { strong } = this.#kv
    if (strong === undefined && cas !== undefined)
      throw new HearsayError(
        'ERR_UNSUPPORTED',
        'check-and-set needs a strong store: start all agents with --strong-store',
      )
    if (strong === undefined) return gossip().then(() => DONE, rethrow)
    const { errors } = await strong.kv.transact([{ ...operation, index: BigInt(cas ?? 0) }]).catch(rethrow)
    if (errors.length === 0) return DONE
    const problem = cas === 0 ? 'already exists' : 'has changed since it was read'
    throw new RequestError(409, 'ERR_CONFLICT', `the key "${operation.key}" ${problem}: read it again`)
  }
}

function rethrow(error: unknown): never {
  if (!(error instanceof ConsulError)) throw error
  throw new HearsayError(error.status === 413 ? 'ERR_TOO_LARGE' : 'ERR_UNAVAILABLE', error.message)
}

function strongKeys(store: StrongStore, keyPrefix: string): KeySource {
  const prefix = FOLDERS.kv + keyPrefix
  const limit = PAGE_ROWS + 1
  return async function* (start) {
    for (let after = start === undefined ? undefined : FOLDERS.kv + start; ; ) {
      const [entries = []] = await read(store, { type: 'get', prefix, after, limit, keysOnly: true })
      for (const { key } of entries) yield [key.slice(FOLDERS.kv.length), undefined]
      if (entries.length < limit) return
      after = entries.at(-1)?.key
    }
  }
}

async function read(
  store: StrongStore,
  ...operations: StrongOperation[]
): Promise<readonly (readonly StrongEntry[])[]> {
  try {
    return (await store.transact({ operations }, { timeoutMs: READ_TIMEOUT_MS })).results
  } catch (error) {
    if (!(error instanceof HearsayError) || !['ERR_OUTCOME_UNKNOWN', 'ERR_UNAVAILABLE'].includes(error.code))
      throw error
    const effect =
      'Keys, sessions and locks are unavailable until it returns. Membership, services and DNS do not need it'
    throw new HearsayError('ERR_UNAVAILABLE', `the strong store does not respond. ${effect}`)
  }
}
