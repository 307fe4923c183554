import { catalogHooks, decodeRecord, type StrongOperation } from 'hearsay/unstable/admin'
import type { Catalog } from 'hearsay/plugins'

/** How long a request waits for the strong store to confirm a write, or for the local copy to catch up. */
export const CONFIRM_TIMEOUT_MS = 5000

/** The keys of the catalog in the strong store. */
export const KEYS = {
  /** The prefix of all keys that are included in a consistent read of the catalog. */
  all: 'catalog/',
  /**
   * Every catalog transaction writes this key. Agents read it to check that their copies of the catalog are current.
   */
  version: 'catalog/version',
  /** `agent/NAME` is `alive` or `failed`. */
  agent: 'catalog/agent/',
  /** The key `entry/AGENT\nKEY` holds a copy of one of the agent's gossiped entries. */
  entry: 'catalog/entry/',
  /** `external/NODE` holds a node of `/v1/catalog/register`. */
  external: 'catalog/external/',
  /** A marker key. It is written after the external nodes have been copied into this strong store. */
  externalCopied: 'consul/external-copied',
  /**
   * The prefix of the keys that show which agents are running. `presence/AGENT` expires with the agent's lease. Its
   * value is the boot id of the agent's machine.
   */
  presence: 'presence/',
} as const

/** Returns an operation that writes `text` to `key`. */
export function put(key: string, text: string, lease?: string): StrongOperation {
  return { type: 'put', key, value: Buffer.from(text), lease }
}

/** Returns the prefix of an agent's entries. */
export function entriesOf(agent: string): string {
  return `${KEYS.entry}${agent}\n`
}

/** Returns the operations that remove an agent from the catalog. */
export function removal(agent: string): StrongOperation[] {
  return [
    { type: 'delete', prefix: entriesOf(agent) },
    { type: 'delete', key: KEYS.agent + agent },
    { type: 'delete', key: KEYS.presence + agent },
    put(KEYS.version, ''),
  ]
}

/**
 * Returns this agent's restart policy. `graceMs` is the allowed downtime. `isAnnounced` is true if the agent has
 * announced a restart. In that case, the agent's services stay listed after it leaves.
 */
export function restartPolicy(catalog: Catalog): { readonly graceMs: number; readonly isAnnounced: boolean } {
  const value = catalogHooks(catalog).ownEntries().entries.get('')?.value
  const record = value && decodeRecord('', textOf(value))
  return record?.kind === 'restart' ? record : { graceMs: 0, isAnnounced: false }
}

/** Decodes a value. */
export function textOf(value: Uint8Array): string {
  return Buffer.from(value.buffer, value.byteOffset, value.length).toString()
}
