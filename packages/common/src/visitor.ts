/**
 * The beginning of a visitor's name. A visitor joins a cluster only to inspect it. The name marks it, because a name never
 * changes, exists in every dialect, and is certified in strict mode.
 */
export const VISITOR_PREFIX = 'hearsay-visitor-'

/**
 * The rpc methods through which a visitor (a node that joins only briefly) asks members for their state, or asks them
 * to recover their quorum. The responses are JSON.
 */
export const VISITOR_METHODS = {
  node: 'hearsay.node.describe',
  stores: 'hearsay.stores.describe',
  recover: 'hearsay.node.recover',
} as const

/** The most items in each list of those responses. */
export const MAX_DESCRIBED = 256

/** Returns whether a name is a visitor's. Members hide a visitor from the application, and rely on it for nothing. */
export function isVisitor(name: string | undefined): boolean {
  return name?.startsWith(VISITOR_PREFIX) === true
}
