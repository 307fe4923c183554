import { isIP } from 'node:net'
import { HearsayError } from 'hearsay'
import { checkOptions, formatHostPort, parseAddress } from 'hearsay-common'
import { DEFAULT_DNS_ADDRESS } from '../default-address.ts'
import { checkListenAddress } from '../listen-address.ts'
import { isHostName } from './records.ts'

/** Options for the agent's DNS server. */
export interface DnsOptions {
  /**
   * The `host:port` on which to listen for UDP and TCP. `false` disables the listener. Port 0 picks a free port.
   * Queries are not authenticated. Default: `'127.0.0.1:8600'`.
   */
  readonly address?: string | false | undefined
  /** The domain under which all DNS names are served. At most 128 characters. Default: `'consul'`. */
  readonly domain?: string | undefined
  /**
   * How long clients may cache a service's records, keyed by service name. A name that ends with `*` matches by prefix.
   * If several names match, the longest wins. Default: `{ '*': 0 }`.
   */
  readonly serviceTtlSeconds?: Readonly<Record<string, number>> | undefined
  /** How long clients may cache a node's records. Default: 0. */
  readonly nodeTtlSeconds?: number | undefined
  /** How long clients may cache a negative answer (no such name or record). Default: 0. */
  readonly negativeTtlSeconds?: number | undefined
  /**
   * Whether to omit instances whose health status is `warning`. Critical instances are always omitted. Default:
   * `false`.
   */
  readonly onlyPassing?: boolean | undefined
  /**
   * The maximum number of UDP queries per second from one network (/24 for IPv4, /56 for IPv6). Above the limit,
   * clients are asked to retry over TCP. Loopback is not limited. Default: 1000.
   */
  readonly rateLimit?: number | undefined
  /**
   * The name servers, as `IP` or `IP:PORT`, that resolve services and nodes whose address is a host name. Queries for
   * names outside the domain are still refused. Default: none, so such an answer has only a CNAME record.
   */
  readonly recursors?: readonly string[] | undefined
}

/** {@link DnsOptions} with their defaults. */
export type DnsSettings = { readonly [Key in keyof DnsOptions]-?: Exclude<DnsOptions[Key], undefined> }

/**
 * The maximum length of the DNS domain. The limit leaves room in a DNS name for an IPv6 address and a datacenter name.
 */
const MAX_DOMAIN_LENGTH = 128
const MAX_INTEGER = 0x7fffffff

/** Validates the agent's `dns` option. @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_BAD_ADDRESS`. */
export function dnsSettings(dns: string | false | DnsOptions = false): DnsSettings {
  if (dns !== false) checkOptions({ dns }, { dns: ['string', 'object'] })
  const options = typeof dns === 'object' ? dns : { address: dns }
  checkOptions<DnsOptions>(options, {
    address: options.address === false ? ['boolean'] : ['string'],
    domain: 'string',
    serviceTtlSeconds: 'object',
    nodeTtlSeconds: 'number',
    negativeTtlSeconds: 'number',
    onlyPassing: 'boolean',
    rateLimit: 'number',
    recursors: 'array',
  })
  const { address = DEFAULT_DNS_ADDRESS, serviceTtlSeconds = {}, onlyPassing = false } = options
  const { nodeTtlSeconds = 0, negativeTtlSeconds = 0, rateLimit = 1000 } = options
  const domain = (options.domain ?? 'consul').toLowerCase().replace(/\.$/, '')
  if (address !== false) checkListenAddress('dns', address, true)
  if (!isHostName(domain) || domain.length > MAX_DOMAIN_LENGTH)
    throw badOption('domain', domain, `a domain name of at most ${MAX_DOMAIN_LENGTH} characters, such as "consul"`)
  const numbers = { nodeTtlSeconds, negativeTtlSeconds, rateLimit }
  const ttls = Object.entries(serviceTtlSeconds).map(([name, ttl]) => [`serviceTtlSeconds.${name}`, ttl] as const)
  for (const [name, value] of [...Object.entries(numbers), ...ttls]) {
    if (!Number.isInteger(value) || value < 0 || value > MAX_INTEGER)
      throw badOption(name, value, `a whole number from 0 to ${MAX_INTEGER}`)
  }
  const recursors = (options.recursors ?? []).map(checkRecursor)
  return { address, domain, serviceTtlSeconds, onlyPassing, recursors, ...numbers }
}

function checkRecursor(recursor: unknown): string {
  const { host, port } = parseAddress(String(recursor), 53)
  if (isIP(host) === 0 || port === 0) throw badOption('recursors', recursor, 'an IP address with an optional port')
  return formatHostPort(host, port)
}

/** Returns the TTL of a service's records. */
export function serviceTtl({ serviceTtlSeconds }: DnsSettings, service: string): number {
  const ttls = new Map(Object.entries(serviceTtlSeconds).map(([name, ttl]) => [name.toLowerCase(), ttl]))
  let ttl = ttls.get(service)
  for (let length = service.length; length >= 0; length--) ttl ??= ttls.get(`${service.slice(0, length)}*`)
  return ttl ?? 0
}

function badOption(name: string, value: unknown, expected: string): HearsayError {
  return new HearsayError('ERR_BAD_OPTION', `dns.${name} is ${JSON.stringify(value)}, but must be ${expected}`)
}
