import { parseIp } from 'hearsay-common'

/** A parsed DNS name that asks for a service's instances, optionally filtered by a tag. */
export interface ServiceName {
  readonly kind: 'service'
  readonly service: string
  readonly tag: string | undefined
  readonly datacenter: string | undefined
}

/** The meaning of a domain name. */
export type ParsedName =
  | ServiceName
  | { readonly kind: 'node'; readonly node: string; readonly datacenter: string | undefined }
  /** An `address` name contains an IP address in hexadecimal. A `reverse` name is a reverse DNS lookup. */
  | { readonly kind: 'address' | 'reverse'; readonly ip: Uint8Array }
  /**
   * `apex` is the domain itself. `parent` is a name that has subdomains but no records. `invalid` is a malformed name
   * inside the domain. `foreign` is a name outside the domain.
   */
  | { readonly kind: 'apex' | 'parent' | 'invalid' | 'foreign' }

/**
 * The DNS labels that select a kind of lookup, such as `service` in `web.service.consul`. The agent supports only
 * `service`, `node` and `addr`.
 */
const KINDS: ReadonlySet<unknown> = new Set(['service', 'node', 'addr', 'query', 'connect', 'virtual', 'ingress'])

/** Parses a DNS name in Consul's naming scheme. Both arguments must be in lowercase, without the final dot. */
export function parseName(name: string, domain: string): ParsedName {
  if (name === domain) return { kind: 'apex' }
  if (!name.endsWith(domain) || name[name.length - domain.length - 1] !== '.') return parseReverseName(name)
  const labels = name.slice(0, -domain.length - 1).split('.')
  if (labels.at(-1) === 'dc' && isDatacenter(labels.at(-2))) labels.pop() // the explicit form, `DATACENTER.dc`
  const last = labels.at(-1) as string
  const hasDatacenter = isDatacenter(last) || (last.startsWith('_') && KINDS.has(labels.at(-2)))
  const datacenter = hasDatacenter ? labels.pop() : undefined
  if (labels.length === 0) return { kind: 'parent' } // any single label may be a datacenter
  const kind = KINDS.has(labels.at(-1)) ? labels.pop() : undefined
  if (kind === undefined) return parseUnderscoredName(labels, datacenter) ?? { kind: 'invalid' }
  if (labels.length === 0) return { kind: 'parent' }
  if (kind === 'node') return { kind, node: labels.join('.'), datacenter }
  if (kind === 'addr') return parseHexAddress(labels.join('.'))
  if (kind !== 'service') return { kind: 'invalid' }
  const tag = labels.length > 1 ? labels.slice(0, -1).join('.') : undefined
  return parseUnderscoredName(labels, datacenter) ?? { kind, service: labels.at(-1) as string, tag, datacenter }
}

function isDatacenter(label: string | undefined): boolean {
  return label !== undefined && !KINDS.has(label) && !label.startsWith('_')
}

/** Parses a name of the form `_SERVICE._TAG` (RFC 2782). The tag `tcp` selects all instances. */
function parseUnderscoredName(labels: readonly string[], datacenter: string | undefined): ParsedName | undefined {
  if (labels.length > 2 || !labels.every((label) => label.startsWith('_'))) return undefined
  const [service = '', tag] = labels.map((label) => label.slice(1))
  if (tag === undefined) return { kind: 'parent' }
  return { kind: 'service', service, tag: tag === 'tcp' ? undefined : tag, datacenter }
}

function parseHexAddress(hex: string): ParsedName {
  return /^(?:[\da-f]{8}|[\da-f]{32})$/.test(hex)
    ? { kind: 'address', ip: Buffer.from(hex, 'hex') }
    : { kind: 'invalid' }
}

function parseReverseName(name: string): ParsedName {
  const [, digits = '', zone] = /^(.*)\.(in-addr|ip6)\.arpa$/.exec(name) ?? []
  const parts = digits.split('.').reverse()
  const ip = parseIp(zone === 'ip6' ? parts.join('').replaceAll(/.{4}(?!$)/g, '$&:') : parts.join('.'))
  return ip === undefined ? { kind: 'foreign' } : { kind: 'reverse', ip }
}
