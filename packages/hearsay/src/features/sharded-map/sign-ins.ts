/**
 * Recognizes what Better Auth and Auth.js keep in a map. Those entries are never evicted, so their eviction class does
 * not tell them from an application's own keys. An owner may not know the adapter's prefix, and so goes by their shape.
 */

/**
 * A `guard` is a one-time code, or a record by which a user's sessions are revoked. Its earlier value must not come
 * back, but its deletion leaves no final tombstone.
 */
export type SignInRole = 'session' | 'guard'

/** Returns the role of an entry, given its decoded value. Undefined for any other entry. */
export function signInRoleOf(key: string, stored: unknown): SignInRole | undefined {
  // If a key had to be hashed, the original is stored before the value.
  if (Array.isArray(stored) && typeof stored[0] === 'string') return roleOf(stored[0], parse(stored[1]))
  return roleOf(key, parse(stored))
}

function roleOf(key: string, value: unknown): SignInRole | undefined {
  const token = fieldOf(fieldOf(value, 'session'), 'token')
  if (typeof token === 'string' && token !== '' && key.endsWith(token)) return 'session'
  if (key.includes('user:session:') && fieldOf(value, 'sessionToken') !== undefined) return 'session'
  const isCode = /verification:|user:token:/.test(key) && fieldOf(value, 'identifier') !== undefined
  const isList = key.includes('active-sessions-') && Array.isArray(value) && fieldOf(value[0], 'token') !== undefined
  const isRevocation = key.includes('revoked-sessions-before-') && typeof value === 'number'
  return isCode || isList || isRevocation ? 'guard' : undefined
}

function fieldOf(value: unknown, name: string): unknown {
  return Reflect.get(Object(value), name)
}

function parse(value: unknown): unknown {
  try {
    return typeof value === 'string' && /^\s*[{[\d]/.test(value) ? JSON.parse(value) : value
  } catch {
    return undefined // it is other text
  }
}
