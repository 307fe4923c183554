import type { AgentClient } from '../agent-client.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { kvPath, type KvPair, pairsOf } from './kv-client.ts'
import { parseWithBigints } from './lossless-json.ts'

const CONCURRENT_READS = 8
/** How often the changes are fetched. The strong store keeps them only for a while. */
const CHANGES_INTERVAL_MS = 100
const MAX_ATTEMPTS = 3

/** The response to `?changed-since`. */
interface Changes {
  readonly Revision: string
  readonly Written: readonly KvPair[]
  readonly Deleted: readonly string[]
}

/** Reads all entries under `prefix` as they were at one revision, even if one response cannot hold them. */
export async function readSnapshot(client: AgentClient, prefix: string): Promise<KvPair[]> {
  const whole = await client.consul(kvPath(prefix), { query: { recurse: '' }, accept: [404, 413, 503] })
  if (whole.isOk || whole.status === 404) return pairsOf(client, whole)
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const pairs = await readOneByOne(client, prefix)
    if (pairs !== undefined) return pairs
  }
  const advice = 'export smaller prefixes, or pause the largest writers'
  throw new CliError(EXIT.failed, `nothing was exported, because the keys change faster than they are read: ${advice}`)
}

/**
 * Reads each key, and then replaces those that have changed since the start. Returns undefined if the strong store has
 * forgotten some of the changes.
 */
async function readOneByOne(client: AgentClient, prefix: string): Promise<KvPair[] | undefined> {
  const read = new Map<string, KvPair>()
  const changed = new Map<string, KvPair | undefined>()
  let revision = '0'
  let dueAt = 0
  const catchUp = async (): Promise<boolean> => {
    const reply = await client.consul(kvPath(prefix), {
      query: { keys: '', 'changed-since': revision },
      accept: [404, 410],
    })
    if (reply.status === 410) return false
    const changes = (reply.isOk ? parseWithBigints(reply.body.toString()) : {}) as Changes
    if (typeof changes.Revision !== 'string')
      throw new CliError(
        EXIT.failed,
        'this agent cannot export so much at once: upgrade it, or export smaller prefixes',
      )
    for (const pair of changes.Written) changed.set(pair.Key, pair)
    for (const key of changes.Deleted) changed.set(key, undefined)
    revision = changes.Revision
    dueAt = performance.now() + CHANGES_INTERVAL_MS
    return true
  }
  await catchUp()
  const listed = await client.consul(kvPath(prefix), { query: { keys: '' }, accept: [404] })
  const keys = listed.isOk ? listed.json<string[]>() : []
  for (let at = 0; at < keys.length; at += CONCURRENT_READS) {
    if (performance.now() >= dueAt && !(await catchUp())) return undefined
    const reads = keys.slice(at, at + CONCURRENT_READS).map((key) => client.consul(kvPath(key), { accept: [404] }))
    for (const reply of await Promise.all(reads)) for (const pair of pairsOf(client, reply)) read.set(pair.Key, pair)
  }
  if (!(await catchUp())) return undefined
  return [...new Map([...read, ...changed]).values()]
    .flatMap((pair) => (pair === undefined ? [] : { pair, bytes: Buffer.from(pair.Key) }))
    .sort((a, b) => a.bytes.compare(b.bytes))
    .map(({ pair }) => pair)
}
