import { errorMessage } from 'hearsay-common'
import { isBase64 } from '../base64.ts'
import { hasRuleFor } from '../consul/acl.ts'
import { JsonFields } from '../consul/json-body.ts'
import { ConsulError, type ConsulRequest, type ConsulResponse, type ConsulRoute } from '../consul/route.ts'
import { checkBodyScope } from '../consul/scopes.ts'
import { entryJson, keyProblem } from './entry.ts'
import { type KvTarget, requireStrong } from './kv-target.ts'
import { isReadVerb, isTreeVerb, type KvOperation } from './operations.ts'
import { MAX_OPERATIONS } from './strong-reader.ts'

/** The fields that Consul adds to the response of a read-only transaction. */
const QUERY_META = { Index: 0, LastContact: 0, KnownLeader: true, ConsistencyLevel: '' }
const QUERY_HEADERS = { 'X-Consul-KnownLeader': 'true', 'X-Consul-LastContact': '0' }

/** `/v1/txn`. */
export function txnRoute(target: KvTarget): ConsulRoute {
  return { methods: ['PUT'], path: '/v1/txn', isForwarded: true, handle: (request) => transact(target, request) }
}

async function transact(target: KvTarget, request: ConsulRequest): Promise<ConsulResponse> {
  const operations = await readOperations(request.body)
  const { kv } = requireStrong(target, 'Transactions')
  const refusals = operations.flatMap((operation, opIndex) => {
    const what = refusalOf(operation, request)
    return what === undefined ? [] : { opIndex, what }
  })
  const { results, errors } = refusals.length > 0 ? { results: [], errors: refusals } : await kv.transact(operations)
  const [meta, headers] = operations.every(({ verb }) => isReadVerb(verb)) ? [QUERY_META, QUERY_HEADERS] : [{}, {}]
  const Errors = errors.map(({ opIndex, what }) => ({ OpIndex: opIndex, What: what }))
  if (errors.length > 0) return { status: 409, headers, json: { Results: null, Errors, ...meta } }
  const visible = results.filter(({ key }) => request.permissions.allows('kv', key, 'read'))
  return { headers, json: { Results: visible.map((entry) => ({ KV: entryJson(entry) })), Errors: null, ...meta } }
}

function refusalOf({ verb, key }: KvOperation, { permissions }: ConsulRequest): string | undefined {
  if (key === '' && !isTreeVerb(verb)) return 'Must provide key'
  const isFiltered = verb === 'get-tree' && hasRuleFor(permissions, 'kv')
  try {
    if (!isFiltered) permissions.require('kv', key, isReadVerb(verb) ? 'read' : 'write')
  } catch (error) {
    return errorMessage(error)
  }
  return keyProblem(key)
}

async function readOperations(body: Buffer): Promise<KvOperation[]> {
  const { parse, isInteger } = await import('lossless-json')
  let items: unknown
  try {
    items = parse(body.toString(), null, (digits) => (isInteger(digits) && digits.length < 22 ? BigInt(digits) : NaN))
  } catch (error) {
    throw parseError(body.length === 0 ? 'EOF' : errorMessage(error))
  }
  if (items === null) return [] // Go's encoding of an empty list
  if (!Array.isArray(items)) throw parseError('it must be an array of operations')
  if (items.length > MAX_OPERATIONS)
    throw new ConsulError(413, `Transaction contains too many operations (${items.length} > ${MAX_OPERATIONS})`)
  return items.flatMap((item) => readOperation(new JsonFields(item)))
}

function readOperation(item: JsonFields): KvOperation[] {
  const other = ['Node', 'Service', 'Check', 'Session'].find((kind) => item.raw(kind) !== undefined)
  if (other !== undefined)
    throw new ConsulError(400, `hearsay implements only KV operations in transactions, not ${other}`)
  const fields = item.object('KV')
  if (fields === undefined) return []
  checkBodyScope(fields.value)
  const text = fields.string('Value') ?? ''
  const value = Buffer.from(text, 'base64')
  if (!isBase64(text.replace(/[\r\n]/g, ''))) throw parseError('illegal base64 data in Value')
  const uint64 = (name: string): bigint => {
    const number = fields.raw(name) ?? 0n
    if (typeof number === 'bigint' && BigInt.asUintN(64, number) === number) return number
    throw parseError(`${name} must be a whole number from 0 to 18446744073709551615`)
  }
  const [verb = '', key = '', session = ''] = ['Verb', 'Key', 'Session'].map((name) => fields.string(name))
  return [{ verb, key, value, session, flags: uint64('Flags'), index: uint64('Index') }]
}

function parseError(reason: string): ConsulError {
  return new ConsulError(400, `Failed to parse body: ${reason}`)
}
