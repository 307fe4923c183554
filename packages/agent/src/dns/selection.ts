import { parseIp, toHex } from 'hearsay-common'
import type { ServiceInstance } from 'hearsay/plugins'
import type { CatalogNode } from 'hearsay/unstable/admin'
import { type DnsSettings, serviceTtl } from './dns-options.ts'
import type { ServiceName } from './names.ts'
import { addressRecord, type DnsRecord, isHostName, metaRecords, nameRecord, srvRecord, TYPE } from './records.ts'

/** The records for one instance. */
export interface InstanceRecords {
  readonly answer: DnsRecord
  /** The address of an SRV record's target. */
  readonly address?: DnsRecord | undefined
  readonly meta?: readonly DnsRecord[]
}

/** The instances that answer a query. */
export interface Selection {
  /** Whether a healthy instance matches the query's tag. This can be true even if `records` is empty. */
  readonly exists: boolean
  readonly records: readonly InstanceRecords[]
  /** The instances that are left out of the answer, each with the reason. */
  readonly omitted: ReadonlyMap<ServiceInstance, string>
}

const ALIASED_TYPES: ReadonlySet<number> = new Set([TYPE.A, TYPE.AAAA, TYPE.CNAME, TYPE.ANY])

/** Selects the instances for a query, and creates their records. */
export function selectRecords(
  instances: readonly ServiceInstance[],
  { service, tag }: ServiceName,
  type: number,
  settings: DnsSettings,
): Selection {
  const ttl = serviceTtl(settings, service)
  const omitted = new Map<ServiceInstance, string>()
  const distinct = new Map<string, [ServiceInstance, InstanceRecords]>()
  let exists = false
  for (const instance of instances) {
    const exclusion = exclusionOf(instance, tag, settings.onlyPassing)
    exists ||= exclusion === undefined
    const records = exclusion ?? recordsOf(instance, type, ttl, settings)
    if (typeof records === 'string') {
      omitted.set(instance, records)
      continue
    }
    const key = type === TYPE.SRV ? `${instance.node.name} ${instance.host} ${instance.port}` : records.answer.text
    const [first] = distinct.get(key) ?? []
    if (first === undefined) distinct.set(key, [instance, records])
    else omitted.set(instance, `it has the same address as ${first.id} on ${first.node.name}`)
  }
  const all = [...distinct.values()]
  const addresses = all.filter(([, { answer }]) => answer.type !== 'CNAME')
  if (addresses.length === 0) return { exists, records: all.map(([, records]) => records), omitted }
  for (const [instance, { answer }] of all) {
    if (answer.type === 'CNAME') omitted.set(instance, 'a host name cannot be sent with IP addresses: ask for SRV')
  }
  return { exists, records: addresses.map(([, records]) => records), omitted }
}

function exclusionOf(instance: ServiceInstance, tag: string | undefined, onlyPassing: boolean): string | undefined {
  const { tags, status, node, checks } = instance
  if (tag !== undefined && !tags.some((other) => other.toLowerCase() === tag)) return `it lacks the tag "${tag}"`
  if (status === 'passing' || (status === 'warning' && !onlyPassing)) return undefined
  const { id, output = '' } = [...node.checks, ...checks].find((check) => check.status === status) ?? {}
  const state = status === 'warning' ? 'has a warning, and only passing instances are answered' : 'is critical'
  return `check ${id} ${state}${output === '' ? '' : `: ${output.slice(0, 200)}`}`
}

/** Returns an instance's DNS records of the given type. If there are none, returns the reason. */
function recordsOf(
  instance: ServiceInstance,
  type: number,
  ttl: number,
  settings: DnsSettings,
): InstanceRecords | string {
  const { node, taggedAddresses, weights, status, port } = instance
  // An alias for the service itself would never end in an address.
  const isAlias =
    hostName(instance.address.toLowerCase()) === `${instance.name.toLowerCase()}.service.${settings.domain}`
  // The secondary address of a dual-stack pod is only for clients that ask for its family.
  const tagged = type === TYPE.SRV && 'kubernetes-service' in instance.meta ? {} : taggedAddresses
  const host =
    instance.address === '' || isAlias
      ? nodeHost(node, type)
      : preferredHost(instance.address, tagged['lan_ipv4']?.address, tagged['lan_ipv6']?.address, type)
  if (type !== TYPE.SRV) {
    const answer = hostRecord(host, type, ttl)
    return answer === undefined ? `its address ${host} has no record of this type` : { answer }
  }
  const ip = parseIp(host)
  const owner = nodeName(node, settings.domain)
  const isNodeAddress = instance.address === '' && host === node.address
  const target =
    ip === undefined
      ? hostName(host)
      : ((isNodeAddress ? owner : undefined) ?? `${toHex(ip)}.addr.${node.datacenter}.${settings.domain}`)
  if (target === undefined) return `its address ${host} is not a valid host name`
  return {
    answer: srvRecord(ttl, status === 'warning' ? weights.warning : weights.passing, port, target),
    address: ip && addressRecord(target, ttl, ip),
    meta: owner === undefined ? [] : metaRecords(owner, ttl, node.meta),
  }
}

/** Returns a node's domain name, or undefined if the node's name is not valid in DNS. */
export function nodeName({ name, datacenter }: CatalogNode, domain: string): string | undefined {
  return hostName(`${name}.node.${datacenter}.${domain}`)
}

/** Chooses one of the addresses of a node, based on the query `type`. */
export function nodeHost({ address, taggedAddresses }: CatalogNode, type: number): string {
  return preferredHost(address, taggedAddresses['lan_ipv4'], taggedAddresses['lan_ipv6'], type)
}

/**
 * Creates an answer record for `host`. An IP address gets an A or AAAA record, and a host name gets a CNAME record.
 * Returns `undefined` if that record does not suit the query's `type`.
 */
export function hostRecord(host: string, type: number, ttl: number): DnsRecord | undefined {
  const ip = parseIp(host)
  if (ip !== undefined)
    return type === TYPE.ANY || type === (ip.length === 4 ? TYPE.A : TYPE.AAAA)
      ? addressRecord(undefined, ttl, ip)
      : undefined
  const target = ALIASED_TYPES.has(type) ? hostName(host) : undefined
  return target === undefined ? undefined : nameRecord('CNAME', undefined, ttl, target)
}

/**
 * Chooses the address for a DNS answer. As in Consul, the order of preference is `ipv6`, `ipv4`, `address`. A query of
 * type A skips `ipv6`, and a query of type AAAA skips `ipv4`.
 */
function preferredHost(address: string, ipv4: string | undefined, ipv6: string | undefined, type: number): string {
  return (type !== TYPE.A && ipv6) || (type !== TYPE.AAAA && ipv4) || address
}

function hostName(host: string): string | undefined {
  const name = host.endsWith('.') ? host.slice(0, -1) : host
  return isHostName(name) ? name : undefined
}
