import type { AgentClient } from '../agent-client.ts'
import { notAnAgent } from '../agent-connection.ts'
import type { ConsulReply } from '../consul-reply.ts'
import { parseWithBigints } from './lossless-json.ts'

/**
 * An entry, in the format that `/v1/kv` returns. Numbers are bigints, because an entry's flags are a 64-bit integer.
 */
export interface KvPair {
  readonly Key: string
  /** The value, in base64. */
  readonly Value: string | null
  readonly Flags: bigint
  readonly CreateIndex: bigint
  readonly ModifyIndex: bigint
  readonly LockIndex: bigint
  readonly Session?: string
}

/** Returns the path for a key. A leading slash in the key is ignored, as in Consul's CLI. */
export function kvPath(key: string): string {
  return `/v1/kv/${encodeURIComponent(key.replace(/^\//, ''))}`
}

/** Returns the entries of a response, or none for status 404. */
export function pairsOf(client: AgentClient, reply: ConsulReply): KvPair[] {
  try {
    return reply.status === 404 ? [] : (parseWithBigints(reply.body.toString()) as KvPair[])
  } catch {
    throw notAnAgent(client.address)
  }
}
