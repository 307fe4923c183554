/**
 * Releases before 0.8.0 stored no labels. This file gives their entries the labels that today's adapters would have
 * written. It describes what the adapters of those releases wrote, so it never changes with an adapter.
 */
import { type Codec, decodeValue, encodeValue } from '../../../plugin-api/codec.ts'
import { usesOf } from '../count.ts'
import { type Label, labelOf } from '../protocol/label.ts'
import { generationOf } from '../fit-key.ts'

/** The eviction classes of those releases. Sessions and cached values were both `unused` or `used`. */
export const OLDER_USES = { kept: 0, unused: 1, used: 2, count: 3 } as const
/** Went before the JSON of a session that was not the first under its key. After `#`, it has the owner's number. */
const GENERATION = /^hearsay:generation:(?:#(\d+))?[^{]*/
/** A cached value without a TTL had one of over a century. */
const MAX_SESSION_MS = 1e12
/** Only a value of this size can be a count. */
const MAX_COUNT_BYTES = 1024

/** An entry of an earlier release. */
export interface OlderEntry {
  readonly key: string
  readonly value: Uint8Array
  /** One of {@link OLDER_USES}. */
  readonly use: number
  readonly ttlMs: number
}

/** What an {@link OlderEntry} is today. The value is undefined for a tombstone. */
export interface LabeledValue {
  readonly label: Label
  readonly uses: number
  readonly value: Uint8Array | undefined
}

/** Finds the label of an entry from the shape of its key and value. */
export function labelOlder({ key, value, use, ttlMs }: OlderEntry, codec: Codec<unknown>): LabeledValue {
  if (use === OLDER_USES.count) {
    const stored = value.length > MAX_COUNT_BYTES ? undefined : decode(codec, value)
    const isBlocked = typeof stored === 'object'
    return { label: labelOf('count'), uses: usesOf({ value: Number(stored) || 0, isBlocked }), value }
  }
  const stored = decode(codec, value)
  // Version 0.6.0 stored every Keyv entry as evictable by default. One without a TTL must stay.
  const isKept = use === OLDER_USES.kept || (ttlMs === Infinity && key.includes('::'))
  if (isKept) return { label: labelOf(keptClassOf(key, stored)), uses: 0, value }
  const uses = Number(use === OLDER_USES.used)
  const cached = { label: labelOf('cache'), uses, value }
  if (typeof stored !== 'string') return cached
  const [mark = '', reuse] = GENERATION.exec(stored) ?? []
  if (stored === mark && mark !== '') return { label: labelOf('logout'), uses: 0, value: undefined } // ended by a merge
  const session = stored[mark.length] === '{' ? (parse(stored.slice(mark.length)) as object | undefined) : undefined
  const isSession = mark !== '' || fieldOf(session, 'cookie') !== undefined
  const mayBeSession = session !== undefined && !key.includes(':') && ttlMs < MAX_SESSION_MS
  if (!isSession && !mayBeSession) return cached
  if (mark === '') return { label: labelOf(isEmpty(session) ? 'emptySession' : 'session'), uses, value }
  const named = fieldOf(fieldOf(session, '__fastifySessionMetadata'), 'generation')
  const generation = reuse === undefined ? generationOf(String(named)) : Number(reuse)
  return { label: labelOf('session', generation), uses, value: encodeValue(codec, stored.slice(mark.length)).slice() }
}

function isEmpty(session: object | undefined): boolean {
  return fieldOf(fieldOf(session, 'cookie'), 'originalMaxAge') !== undefined && Object.keys(session ?? {}).length === 1
}

/** Recognizes the entries of Better Auth and Auth.js. If a key had to be hashed, the original is stored before the value. */
function keptClassOf(name: string, stored: unknown): 'credential' | 'guard' | 'own' {
  const isWrapped = Array.isArray(stored) && typeof stored[0] === 'string'
  const key = isWrapped ? (stored[0] as string) : name
  const value = parse(isWrapped ? stored[1] : stored)
  const token = fieldOf(fieldOf(value, 'session'), 'token')
  if (typeof token === 'string' && token !== '' && key.endsWith(token)) return 'credential'
  if (key.includes('user:session:') && fieldOf(value, 'sessionToken') !== undefined) return 'credential'
  const isCode = /verification:|user:token:/.test(key) && fieldOf(value, 'identifier') !== undefined
  const isList = key.includes('active-sessions-') && Array.isArray(value) && fieldOf(value[0], 'token') !== undefined
  const isRevocation = key.includes('revoked-sessions-before-') && typeof value === 'number'
  return isCode || isList || isRevocation ? 'guard' : 'own'
}

function fieldOf(value: unknown, name: string): unknown {
  return Reflect.get(Object(value), name)
}

function decode(codec: Codec<unknown>, value: Uint8Array): unknown {
  try {
    return decodeValue(codec, value, 'a value')
  } catch {
    return undefined // a read of the key reports that
  }
}

function parse(value: unknown): unknown {
  try {
    return typeof value === 'string' && /^\s*[{[\d]/.test(value) ? JSON.parse(value) : value
  } catch {
    return undefined // it is other text
  }
}
