import type { ReplicatedStore } from 'hearsay'
import type { AgentStores } from '../agent-stores.ts'
import { RequestError } from '../http/request-error.ts'
import { SCHEMA } from '../http/responses.ts'
import { type KeySource, readPage } from './key-page.ts'
import { preview, PREVIEW_BYTES } from './preview.ts'
import type { PageQuery, StoreValueQuery } from './requests.ts'
import type { KeyPageResponse, StoreValueResponse } from './responses.ts'

const MAX_VALUES = 8

/** Lists one page of a store's keys, or of its quarantined keys. */
export async function listStoreKeys(
  stores: AgentStores,
  query: PageQuery & { readonly store: string; readonly quarantined: string },
): Promise<KeyPageResponse> {
  const store = await openStore(stores, query.store)
  const isQuarantine = query.quarantined === 'true'
  const source: KeySource = function* (after = '') {
    const entries = isQuarantine ? store.quarantine.entries(query.prefix) : store.entries(query.prefix, { after })
    for (const [key, { value }] of entries) if (key > after) yield [key, value]
  }
  return readPage(source, query, !isQuarantine) // the quarantine cannot seek
}

/** Returns a preview of each of a key's values. */
export async function readStoreValue(stores: AgentStores, query: StoreValueQuery): Promise<StoreValueResponse> {
  const {
    values = [],
    writtenAt = null,
    expiresAt = null,
    writer = null,
  } = (await openStore(stores, query.store)).get(query.key) ?? {}
  const previews = values.slice(0, MAX_VALUES).map((value) => preview(value, PREVIEW_BYTES.value, query.codec))
  const ttlMs = expiresAt === null ? null : Math.max(1, Math.round(expiresAt - Date.now()))
  return { schema: SCHEMA, values: previews, valueCount: values.length, writtenAt, expiresAt, ttlMs, writer }
}

async function openStore(stores: AgentStores, name: string): Promise<ReplicatedStore> {
  const store = await stores.peek(name)
  if (store !== undefined) return store
  const advice = 'add it to the "stores" setting, or ask an agent that has it'
  throw new RequestError(404, 'ERR_NOT_FOUND', `this agent does not serve the store "${name}": ${advice}`)
}
