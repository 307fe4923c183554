import { formatIp } from 'hearsay-common'

/** The numeric codes of the DNS record types that the server handles. */
export const TYPE = {
  A: 1,
  NS: 2,
  CNAME: 5,
  SOA: 6,
  PTR: 12,
  TXT: 16,
  AAAA: 28,
  SRV: 33,
  OPT: 41,
  IXFR: 251,
  AXFR: 252,
  ANY: 255,
} as const

/** The name of a record type. */
export type TypeName = keyof typeof TYPE

/** A resource record of class IN. It is encoded once, and then copied into many responses. */
export interface DnsRecord {
  /**
   * The domain name that the record belongs to, without the final dot. If undefined, the queried name is used, exactly
   * as the client spelled it.
   */
  readonly name: string | undefined
  readonly type: TypeName
  readonly ttl: number
  /** The data in zone file notation. */
  readonly text: string
  readonly data: Uint8Array
  /**
   * The domain name at the end of `data`, if any. Later records in the response can point to it (DNS name compression).
   */
  readonly target?: string
}

type Owner = DnsRecord['name']

const HOST_NAME = /^[\w-]{1,63}(?:\.[\w-]{1,63})*$/
const MAX_NAME_LENGTH = 253

/** Returns whether a name is valid in a DNS record. Pass the name without its final dot. */
export function isHostName(name: string): boolean {
  return name.length <= MAX_NAME_LENGTH && HOST_NAME.test(name)
}

/** Encodes a name without compression. The name must pass {@link isHostName}. */
export function encodeName(name: string): Buffer {
  const labels = name.split('.').map((label) => String.fromCharCode(label.length) + label)
  return Buffer.from(`${labels.join('')}\0`, 'latin1')
}

/** Creates an A or AAAA record. */
export function addressRecord(name: Owner, ttl: number, ip: Uint8Array): DnsRecord {
  return { name, type: ip.length === 4 ? 'A' : 'AAAA', ttl, text: formatIp(ip), data: ip }
}

/** Creates a record whose data is one name. */
export function nameRecord(type: 'CNAME' | 'NS' | 'PTR', name: Owner, ttl: number, target: string): DnsRecord {
  return { name, type, ttl, text: `${target}.`, data: encodeName(target), target }
}

/** Creates an SRV record with priority 1. RFC 2782 forbids compressing its target. */
export function srvRecord(ttl: number, weight: number, port: number, target: string): DnsRecord {
  const data = Buffer.concat([Uint8Array.of(0, 1, weight >> 8, weight, port >> 8, port), encodeName(target)])
  return { name: undefined, type: 'SRV', ttl, text: `1 ${weight} ${port} ${target}.`, data, target }
}

/**
 * Creates one TXT record per entry of `meta`, as `key=value` (RFC 1464). If a key starts with `rfc1035-`, its record
 * contains only the value.
 */
export function metaRecords(name: Owner, ttl: number, meta: Readonly<Record<string, string>>): DnsRecord[] {
  return Object.entries(meta).map(([key, value]) => {
    const quotedKey = key.replaceAll(/[`=]| +/g, (run, at: number) =>
      run[0] === ' ' && at > 0 && at + run.length < key.length ? run : `\`${run[0]}`.repeat(run.length),
    )
    const text = key.toLowerCase().startsWith('rfc1035-') ? value : `${quotedKey}=${value.replaceAll('`', '``')}`
    const bytes = Buffer.from(text)
    const parts: Uint8Array[] = []
    for (let start = 0; start === 0 || start < bytes.length; start += 255) {
      const part = bytes.subarray(start, start + 255)
      parts.push(Uint8Array.of(part.length), part)
    }
    return { name, type: 'TXT', ttl, text: JSON.stringify(text), data: Buffer.concat(parts) }
  })
}

/**
 * Creates the SOA record of a zone, with the same timing values as Consul. Resolvers cache a negative answer for `ttl`
 * seconds.
 */
export function soaRecord(domain: string, ttl: number, serial: number): DnsRecord {
  const names = [`ns.${domain}`, `hostmaster.${domain}`]
  const numbers = [serial >>> 0, 3600, 600, 86_400, ttl]
  const tail = Buffer.alloc(4 * numbers.length)
  for (const [i, number] of numbers.entries()) tail.writeUInt32BE(number, 4 * i)
  const text = `${names.join('. ')}. ${numbers.join(' ')}`
  return { name: domain, type: 'SOA', ttl, text, data: Buffer.concat([...names.map(encodeName), tail]) }
}
