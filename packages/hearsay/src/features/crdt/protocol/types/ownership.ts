/**
 * The separator in a strict-mode replica id, between the owner's member name and a token. An id in any other form has
 * no owner.
 */
export const OWNER_SEPARATOR = '/@'

/**
 * Returns the member that owns a replica id or writer id. Returns undefined if the id was not created in strict mode.
 */
export function ownerOf(id: string): string | undefined {
  const at = id.lastIndexOf('/')
  return id.startsWith(OWNER_SEPARATOR, at) ? id.slice(0, at) : undefined
}

/** Returns whether `member` may write under `id`. This is true if `member` owns the id, or if the id has no owner. */
export function mayWrite(member: string, id: string): boolean {
  return (ownerOf(id) ?? member) === member
}
