import { readFile } from 'node:fs/promises'
import type { Socket } from 'node:net'
import { endianness } from 'node:os'
import { isLoopback, parseIp } from 'hearsay-common'
import { shareReads } from '../shared-reads.ts'

/** The user id that the kernel reports for any user who is not mapped into this process's user namespace. */
const OVERFLOW_USER = 65_534
/** How many times to search the kernel's socket table. A search can miss a socket if the table changes meanwhile. */
const ATTEMPTS = 3
const IPV4_MAPPED_PREFIX = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff]

/**
 * Reads one of the kernel's socket tables. Concurrent callers share a read, because a table can be several megabytes.
 */
const readTable = shareReads((table: string) => readFile(`/proc/net/${table}`, 'latin1').catch(() => ''))

/**
 * Returns whether the client of a loopback connection runs as the same OS user as this process. Uses the kernel's
 * socket table on Linux, and returns false on other systems.
 */
export async function isSameUser(socket: Socket): Promise<boolean> {
  const user = process.geteuid?.()
  const client = ipBytes(socket.remoteAddress)
  const server = ipBytes(socket.localAddress)
  if (process.platform !== 'linux' || user === OVERFLOW_USER) return false
  if (client === undefined || server === undefined || !isLoopback(client)) return false
  const ends = (prefix: readonly number[]): string =>
    ` ${endpoint([...prefix, ...client], socket.remotePort)} ${endpoint([...prefix, ...server], socket.localPort)} `
  for (let attempt = 0; attempt < ATTEMPTS && !socket.destroyed; attempt++) {
    const owner =
      client.length === 4
        ? ((await findOwner('tcp', ends([]))) ?? (await findOwner('tcp6', ends(IPV4_MAPPED_PREFIX))))
        : await findOwner('tcp6', ends([]))
    if (owner !== undefined) return owner === user && !socket.destroyed
  }
  return false
}

/** Returns the id of the user who owns the socket, or undefined if the socket is closed. */
async function findOwner(table: 'tcp' | 'tcp6', ends: string): Promise<number | undefined> {
  const text = await readTable(table)
  const at = text.indexOf(ends)
  if (at < 0) return undefined
  const [_state, _queues, _timer, _retransmits, user, _timeout, inode] = text
    .slice(at + ends.length, text.indexOf('\n', at))
    .split(/ +/)
  return Number(inode) > 0 ? Number(user) : undefined
}

function ipBytes(address = ''): Uint8Array | undefined {
  return parseIp(address.replace(/^::ffff:/, ''))
}

/** Formats an address as the kernel does: hexadecimal 32-bit words in host byte order, then the port. */
function endpoint(ip: readonly number[], port = 0): string {
  const words = endianness() === 'LE' ? Buffer.from(ip).swap32() : Buffer.from(ip)
  return `${words.toString('hex')}:${port.toString(16).padStart(4, '0')}`.toUpperCase()
}
