/** In strict mode, a replica id is the owner's member name, this separator and a token. Other ids have no owner. */
export const OWNER_SEPARATOR = '/@'

/** Returns the member that a replica or writer id belongs to, or undefined if it was not created in strict mode. */
export function ownerOf(id: string): string | undefined {
  const at = id.lastIndexOf('/')
  return id.startsWith(OWNER_SEPARATOR, at) ? id.slice(0, at) : undefined
}

/** Returns whether `member` may write under `id`. This is true if `member` owns the id, or if the id has no owner. */
export function mayWrite(member: string, id: string): boolean {
  return (ownerOf(id) ?? member) === member
}
