/** How the unstorage driver lays out its items in a map. An import must write exactly the same. */
import type { EntryClass } from '../../features/sharded-map/index.ts'

/** The keys of a session and of a one-time code in `@auth/unstorage-adapter`. */
const AUTH_JS = { session: /user:session:[^:]+$/, code: /user:token:/ } as const

/** Returns the prefix of the keys under one of unstorage's bases. */
export function unstoragePrefix(base: string): string {
  const parts = base.split(/[:/\\]/).filter((part) => part !== '')
  return parts.map((part) => `${part}:`).join('')
}

/** Returns the class of an item that is not cached. */
export function unstorageClass(key: string, value: unknown): EntryClass {
  if (AUTH_JS.session.test(key) && hasField(value, 'sessionToken')) return 'credential'
  return AUTH_JS.code.test(key) && hasField(value, 'identifier') ? 'guard' : 'own'
}

function hasField(value: unknown, name: string): boolean {
  return typeof value === 'string' ? value.includes(`"${name}":`) : name in Object(value)
}
