import { readFileSync } from 'node:fs'

type Group = 'gossip' | 'handshakes' | 'anonymous' | 'authenticated' | 'checks'

/**
 * The fraction of the process's open-file limit that each group of sockets is allowed to use. Even with two gossip
 * ports, a quarter of the limit must remain for files and for connections to members.
 */
const SHARES: Record<Group, number> = {
  gossip: 1 / 24,
  handshakes: 1 / 24,
  anonymous: 1 / 6,
  authenticated: 1 / 6,
  checks: 1 / 8,
}

let fileLimit: number | undefined

/** Returns the maximum number of open sockets for a group. */
export function socketShare(group: Group): number {
  fileLimit ??= readFileLimit()
  return Math.ceil(fileLimit * SHARES[group])
}

function readFileLimit(): number {
  try {
    return Number(/^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1] ?? Infinity)
  } catch {
    return 10_240 // the least to which Node.js raises the limit on macOS
  }
}
