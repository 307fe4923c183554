/** How the session store lays out a session in a map. An import must write exactly the same. */
import { generationOf, HASHED } from '../../features/sharded-map/index.ts'

/**
 * How long the key of an expired session stays in the map, so that a request that was already running can still save
 * the session. Because of this delay, the store can treat a missing key as a logout, and refuse to save the session. A
 * slow request therefore cannot undo a logout.
 */
export const GRACE_MS = 300_000
/** If a session's id is too long for a key, the key is a hash, and the stored session has its id in this property. */
export const LONG_ID = 'hearsay:id'
/** The property in which `@fastify/session` 11.2 keeps a session's generation. */
export const METADATA = '__fastifySessionMetadata'

/** The parts of a session that decide how it is stored. */
export interface StorableSession {
  readonly cookie?: unknown
  readonly [METADATA]?: { readonly generation?: string }
}

/** Returns the text that is stored for a session. */
export function sessionText(key: string, id: string, session: StorableSession): string {
  return JSON.stringify(key.startsWith(HASHED) ? { ...session, [LONG_ID]: id } : session)
}

/**
 * Returns the map's number for a generation of `@fastify/session` 11.2, which keeps the id when it regenerates a session.
 * The first generation equals the id.
 */
export function generationFor(id: string, generation: string | undefined): number | undefined {
  if (generation === undefined) return undefined
  return generation === id ? 0 : generationOf(generation)
}

/** A framework's session is empty if it has nothing but its cookie, and containers such as `passport: {}`. */
export function classOf(session: StorableSession): 'session' | 'emptySession' {
  const isFrameworks = 'originalMaxAge' in Object(session.cookie)
  const hasData = Object.entries(session).some(([name, part]) => name !== 'cookie' && name !== METADATA && isData(part))
  return isFrameworks && !hasData ? 'emptySession' : 'session'
}

function isData(value: unknown): boolean {
  if (value === undefined || value === null) return false
  const isContainer = typeof value === 'object' && !('toJSON' in value)
  return !isContainer || Object.values(value).some(isData)
}
