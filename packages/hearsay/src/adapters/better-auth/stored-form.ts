/** How the storage for Better Auth lays out its entries in a map. An import must write exactly the same. */
import type { EntryClass } from '../../features/sharded-map/index.ts'

/** The key of a user's list of sessions is this text and the user's id. */
export const SESSION_LIST = 'active-sessions-'
/** The keys of one-time codes, and of the records by which a user's sessions are revoked. */
const GUARD = /^(?:active-sessions-|revoked-sessions-before-|verification:)/

/** The part of a stored session that the storage reads. */
interface AuthSession {
  readonly token: string
  readonly userId?: string | number
}

/**
 * Escapes a key of Better Auth.
 *
 * A count's key is `ADDRESS|PATH`, but a full map takes the text before the last `|` for the name of a limiter. Moving
 * the `|` to the front puts all counts into one limiter, so a flood of them cannot evict the counts of other limiters.
 */
export function authKey(key: string): string {
  return key.includes('|') ? `|${key.replaceAll('%', '%25').replaceAll('|', '%7C')}` : key
}

/** Returns the class of an entry other than a count. */
export function authClass(key: string, value: unknown): EntryClass {
  if (GUARD.test(key)) return 'guard'
  return sessionIn(key, value) === undefined ? 'own' : 'credential'
}

/** Returns the session in an entry, if it is one. A session's key is its bare token. */
export function sessionIn(key: string, value: unknown): AuthSession | undefined {
  const session = (parse(value) as { session?: AuthSession } | undefined)?.session
  return session?.token === key ? session : undefined
}

/** Returns whether a user's list of sessions has a token. */
export function isListed(list: unknown, token: string): boolean {
  const sessions = parse(list)
  return Array.isArray(sessions) && sessions.some((session?: AuthSession) => session?.token === token)
}

function parse(text: unknown): unknown {
  try {
    return JSON.parse(text as string)
  } catch {
    return undefined // plugins store any text
  }
}
