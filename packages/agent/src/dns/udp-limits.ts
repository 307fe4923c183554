import { isLoopback, parseIp, toHex } from 'hearsay/internal/base'

/** The largest UDP response, except to loopback and private addresses. It is not fragmented on the internet. */
export const PUBLIC_UDP_BYTES = 1232
const PRIVATE_UDP_BYTES = 8192
/** The networks that are counted in one second. Others are treated as if they had exceeded the rate. */
const MAX_NETWORKS = 10_000

/** Limits the size and rate of UDP responses, because the source address of a query can be forged to flood its owner. */
export class UdpLimits {
  readonly #rateLimit: number
  readonly #counts = new Map<string, number>()
  #second = 0

  constructor(rateLimit: number) {
    this.#rateLimit = rateLimit
  }

  /** Counts a query. Returns the largest response that its source may get, or 0 if its network has exceeded the rate. */
  admit(source: string): number {
    if (source === '127.0.0.1') return PRIVATE_UDP_BYTES
    const ip = parseIp(source.replace(/%.*/, ''))
    if (ip === undefined) return 0
    if (isLoopback(ip)) return PRIVATE_UDP_BYTES
    const second = Math.floor(performance.now() / 1000)
    if (second !== this.#second) this.#counts.clear()
    this.#second = second
    const network = toHex(ip.subarray(0, ip.length === 4 ? 3 : 7))
    const count = this.#counts.get(network) ?? 0
    if (count >= this.#rateLimit || (count === 0 && this.#counts.size >= MAX_NETWORKS)) return 0
    this.#counts.set(network, count + 1)
    return isPrivate(ip) ? PRIVATE_UDP_BYTES : PUBLIC_UDP_BYTES
  }
}

/** RFC 1918, RFC 6598 (which overlay networks use) and RFC 4193. */
function isPrivate(ip: Uint8Array): boolean {
  const [a = 0, b = 0] = ip
  if (ip.length === 16) return (a & 0xfe) === 0xfc
  return a === 10 || (a === 172 && b >> 4 === 1) || (a === 192 && b === 168) || (a === 100 && b >> 6 === 1)
}
