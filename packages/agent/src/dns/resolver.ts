import { errorMessage, formatIp, parseIp, Rng, shuffle } from 'hearsay-common'
import type { Catalog, ServiceInstance } from 'hearsay/plugins'
import type { CatalogNode } from 'hearsay/unstable/admin'
import type { DnsSettings } from './dns-options.ts'
import type { Answer } from './message.ts'
import { type ParsedName, parseName, type ServiceName } from './names.ts'
import { addressRecord, type DnsRecord, isHostName, metaRecords, nameRecord, soaRecord, TYPE } from './records.ts'
import type { Recursors } from './recursors.ts'
import type { RemoteLookup, RemoteResult } from './remote-lookup.ts'
import { hostRecord, nodeHost, nodeName, type Selection, selectRecords } from './selection.ts'

/** A DNS answer. For a service lookup, it also lists the instances that were left out. */
export interface Resolution extends Answer {
  readonly omitted?: Selection['omitted']
}

/** The data sources of a {@link Resolver}. */
export interface ResolverSources {
  readonly catalog: Pick<Catalog, 'isReady' | 'view'>
  /** The name of this node, which is the zone's name server. */
  readonly nodeName: string
  readonly recursors?: Recursors | undefined
  readonly remote?: RemoteLookup | undefined
  /** Resolves when the agent has its catalog, or has waited long enough for it. Earlier queries wait until then. */
  readonly started?: Promise<unknown> | undefined
}

type CatalogName = Extract<ParsedName, { kind: 'service' | 'node' }>

/**
 * The timeout for a lookup in another datacenter. It must be under 5 seconds, because DNS clients retry after that
 * long.
 */
const REMOTE_TIMEOUT_MS = 2000
const MAX_REMOTE_LOOKUPS = 1024
const MAX_EARLY_QUERIES = 1024
const MAX_ALIASES = 3
const MAX_LOCAL_TARGETS = 8
/** The DNS record types that a service lookup can return. */
const SERVICE_TYPES: ReadonlySet<number> = new Set([TYPE.A, TYPE.AAAA, TYPE.SRV, TYPE.CNAME, TYPE.ANY])
const NOT_READY: Answer = { status: 'SERVFAIL', reason: 'this agent has not received the catalog from its peers yet' }
const NO_DATA = 'the name has no record of this type'

/**
 * Answers DNS questions from the catalog, using Consul's naming scheme. Answers are synchronous unless the agent
 * is starting, or another datacenter or a recursor must be asked.
 */
export class Resolver {
  readonly #sources: ResolverSources
  readonly #settings: DnsSettings
  /**
   * Caches each service's DNS records. The outer key is the service's instance array. The inner key is the record type
   * and tag.
   */
  readonly #selections = new WeakMap<readonly ServiceInstance[], Map<string, Selection>>()
  readonly #nodeIndexes = new WeakMap<readonly CatalogNode[], Map<string, CatalogNode | undefined>>()
  readonly #rng = new Rng(Math.random() * Number.MAX_SAFE_INTEGER)
  /** Undefined once {@link ResolverSources.started} has resolved. */
  #starting: Promise<unknown> | undefined
  #earlyQueries = 0
  #remoteLookups = 0
  readonly #lookupsByClient = new Map<string | undefined, number>()

  constructor(sources: ResolverSources, settings: DnsSettings) {
    this.#sources = sources
    this.#settings = settings
    this.#starting = sources.started?.then(() => (this.#starting = undefined))
  }

  /**
   * Answers a DNS question.
   * @param name - In lowercase, without the final dot.
   * @param client - Identifies the client. The number of concurrent remote lookups is limited, and one client gets at
   *   most half of them.
   */
  resolve(name: string, type: number, client?: string): Resolution | Promise<Resolution> {
    if (type === TYPE.AXFR || type === TYPE.IXFR)
      return { status: 'NOTIMP', reason: 'zone transfers are not supported' }
    const { domain, nodeTtlSeconds } = this.#settings
    const { catalog } = this.#sources
    if (this.#starting !== undefined && !catalog.isReady && this.#earlyQueries++ < MAX_EARLY_QUERIES)
      return this.#starting.then(() => this.resolve(name, type, client))
    const parsed = parseName(name, domain)
    switch (parsed.kind) {
      case 'service':
      case 'node':
        return this.#resolveHosts(this.#resolveInCatalog(parsed, type, client), type)
      case 'address': {
        const record = addressRecord(undefined, nodeTtlSeconds, parsed.ip)
        return this.#positive(type === TYPE.ANY || type === TYPE[record.type] ? [record] : [])
      }
      case 'reverse':
        return catalog.isReady ? this.#resolveAddress(formatIp(parsed.ip), type) : NOT_READY
      case 'apex':
        return this.#resolveApex(type)
      case 'foreign':
        return {
          status: 'REFUSED',
          reason: `the name does not end in .${domain}, and hearsay does not forward queries`,
        }
      default: {
        // A parent of valid names gets NOERROR, because NXDOMAIN would mean that no name exists below it (RFC 8020).
        const status = parsed.kind === 'parent' ? 'NOERROR' : 'NXDOMAIN'
        return this.#negative(status, `expected [TAG.]NAME.service.${domain} or NAME.node.${domain}`)
      }
    }
  }

  #resolveHosts(answer: Resolution | Promise<Resolution>, type: number): Resolution | Promise<Resolution> {
    if (answer instanceof Promise) return answer.then((remote) => this.#resolveHosts(remote, type))
    return this.#sources.recursors?.complete(answer, type) ?? answer
  }

  #resolveInCatalog(name: CatalogName, type: number, client?: string): Resolution | Promise<Resolution> {
    const { catalog } = this.#sources
    const { datacenter } = name
    if (datacenter !== undefined && datacenter !== catalog.view.datacenter)
      return (
        this.#resolveRemotely(name, type, client) ?? {
          status: 'SERVFAIL',
          reason: `no path to datacenter "${datacenter}"`,
        }
      )
    if (!catalog.isReady) return NOT_READY
    const local = this.#resolveLocally(name, type, MAX_ALIASES)
    const failsOver = local.status === 'NXDOMAIN' && name.kind === 'service' && datacenter === undefined
    const failover = failsOver ? this.#resolveRemotely(name, type, client) : undefined
    const omitted = (remote: Resolution): Selection['omitted'] =>
      new Map([...(local.omitted ?? []), ...(remote.omitted ?? [])])
    return failover?.then((remote) => ({ ...remote, omitted: omitted(remote) })) ?? local
  }

  /**
   * Resolves a name from the local catalog. If the answer is a CNAME to another local name, that name's records are
   * appended. Stub resolvers need this, because they do not follow CNAMEs.
   */
  #resolveLocally(name: CatalogName, type: number, aliasesLeft: number): Resolution {
    const { view } = this.#sources.catalog
    const resolution =
      name.kind === 'service'
        ? this.#resolveService(view.instances(name.service), name, type)
        : this.#resolveNode(view.nodes(), name.node, type)
    if (type === TYPE.SRV) return this.#withLocalTargets(resolution)
    const alias = resolution.answers?.[0]
    if (alias?.type !== 'CNAME' || type === TYPE.CNAME || aliasesLeft === 0) return resolution
    const answers = this.#follow(alias.target as string, type, aliasesLeft - 1)
    return answers === undefined ? resolution : { ...resolution, answers: [alias, ...answers] }
  }

  /** Adds the addresses of the SRV targets that are other names in the local catalog. */
  #withLocalTargets(resolution: Resolution): Resolution {
    const { answers = [], additional = [] } = resolution
    const last = additional[answers.length - 1]
    if (last !== undefined && last.type !== 'TXT') return resolution // every target has its address
    const known = new Set(additional.flatMap(({ name, type }) => (type === 'TXT' ? [] : name)))
    const targets = [...new Set(answers.flatMap(({ target }) => (known.has(target) ? [] : (target ?? []))))]
    const addresses = targets
      .slice(0, MAX_LOCAL_TARGETS)
      .flatMap((target) => [TYPE.A, TYPE.AAAA].flatMap((type) => this.#follow(target, type, 0) ?? []))
    return { ...resolution, additional: [...addresses.filter(({ type }) => type !== 'CNAME'), ...additional] }
  }

  /** Returns the records of a host name, or undefined if it is not a name in the local catalog. */
  #follow(host: string, type: number, aliasesLeft: number): DnsRecord[] | undefined {
    const { datacenter } = this.#sources.catalog.view
    const target = parseName(host.toLowerCase(), this.#settings.domain)
    if (!('datacenter' in target) || (target.datacenter ?? datacenter) !== datacenter) return undefined
    const { answers = [] } = this.#resolveLocally(target, type, aliasesLeft)
    return answers.map((record) => ({ ...record, name: record.name ?? host }))
  }

  #resolveRemotely(name: CatalogName, type: number, client?: string): Promise<Resolution> | undefined {
    const { remote } = this.#sources
    if (remote === undefined) return undefined
    const own = (): number => this.#lookupsByClient.get(client) ?? 0
    if (this.#remoteLookups >= MAX_REMOTE_LOOKUPS || (client !== undefined && own() >= MAX_REMOTE_LOOKUPS / 2))
      return Promise.resolve({ status: 'SERVFAIL', reason: 'too many queries are waiting for other datacenters' })
    const subject =
      name.kind === 'node'
        ? { node: name.node, tags: [] }
        : { service: name.service, tags: name.tag === undefined ? [] : [name.tag] }
    const deadline = new AbortController()
    const passing = this.#settings.onlyPassing || undefined
    const lookup = remote({ ...subject, datacenter: name.datacenter, passing }, deadline.signal)
    if (lookup === undefined) return undefined
    this.#remoteLookups++
    this.#lookupsByClient.set(client, own() + 1)
    const timer = setTimeout(() => deadline.abort(), REMOTE_TIMEOUT_MS).unref()
    return new Promise<RemoteResult>((resolve, reject) => {
      deadline.signal.addEventListener('abort', () => reject(new Error(`no response in ${REMOTE_TIMEOUT_MS} ms`)))
      lookup.then(resolve, reject)
    })
      .then(({ instances = [], nodes = [] }) =>
        name.kind === 'service'
          ? this.#resolveService(instances, name, type)
          : this.#resolveNode(nodes, name.node, type),
      )
      .catch((error: unknown): Answer => ({ status: 'SERVFAIL', reason: `remote lookup: ${errorMessage(error)}` }))
      .finally(() => {
        this.#remoteLookups--
        if (own() === 1) this.#lookupsByClient.delete(client)
        else this.#lookupsByClient.set(client, own() - 1)
        clearTimeout(timer)
      })
  }

  #resolveService(instances: readonly ServiceInstance[], name: ServiceName, type: number): Resolution {
    const { exists, records, omitted } = this.#select(instances, name, SERVICE_TYPES.has(type) ? type : 0)
    if (records.length === 0) {
      const suffix = `.${name.tag}`
      const isParent = instances.some(({ tags }) => tags.some((tag) => tag.toLowerCase().endsWith(suffix)))
      if (exists || (name.tag !== undefined && isParent)) return { ...this.#negative('NOERROR', NO_DATA), omitted }
      const reason = instances.length === 0 ? `no service is named "${name.service}"` : 'all instances are left out'
      return { ...this.#negative('NXDOMAIN', reason), omitted }
    }
    const shuffled = records.slice()
    shuffle(shuffled, () => this.#rng.next())
    if (shuffled[0]?.answer.type === 'CNAME') shuffled.length = 1 // a name can have only one
    const additional: DnsRecord[] = []
    for (const { address } of shuffled) if (address !== undefined) additional.push(address)
    for (const { meta } of shuffled) if (meta !== undefined) for (const record of meta) additional.push(record)
    return { status: 'NOERROR', answers: shuffled.map(({ answer }) => answer), additional, omitted }
  }

  #select(instances: readonly ServiceInstance[], name: ServiceName, type: number): Selection {
    const key = name.tag === undefined ? String(type) : `${type} ${name.tag}`
    let cache = this.#selections.get(instances)
    const cached = cache?.get(key)
    if (cached !== undefined) return cached
    const selection = selectRecords(instances, name, type, this.#settings)
    if (cache === undefined) this.#selections.set(instances, (cache = new Map()))
    if (selection.exists) cache.set(key, selection)
    return selection
  }

  #resolveNode(nodes: readonly CatalogNode[], name: string, type: number): Answer {
    let index = this.#nodeIndexes.get(nodes)
    if (index === undefined) this.#nodeIndexes.set(nodes, (index = indexNodes(nodes)))
    if (!index.has(name)) return this.#negative('NXDOMAIN', `no node is named "${name}"`)
    const node = index.get(name)
    if (node === undefined) return this.#negative('NOERROR', NO_DATA)
    const ttl = this.#settings.nodeTtlSeconds
    const address = hostRecord(nodeHost(node, type), type, ttl)
    const addresses = address === undefined ? [] : [address]
    const meta = metaRecords(undefined, ttl, node.meta)
    return type === TYPE.TXT || type === TYPE.ANY
      ? this.#positive([...addresses, ...meta])
      : this.#positive(addresses, meta)
  }

  /** Answers a reverse lookup. Looks for a node with this IP address first, and then for a service. */
  #resolveAddress(ip: string, type: number): Answer {
    const { view } = this.#sources.catalog
    const { domain, nodeTtlSeconds } = this.#settings
    const hasIp = ({ address }: { readonly address: string }): boolean =>
      address === ip || (address.includes(':') && formatIp(parseIp(address) ?? new Uint8Array(4)) === ip)
    const node = view.nodes().find(hasIp)
    const service =
      node === undefined ? [...view.services().keys()].find((name) => view.instances(name).some(hasIp)) : undefined
    const target =
      node === undefined ? service && `${service}.service.${view.datacenter}.${domain}` : nodeName(node, domain)
    if (target === undefined || !isHostName(target))
      return { status: 'REFUSED', reason: `no node or service with a valid domain name has the address ${ip}` }
    if (type !== TYPE.PTR && type !== TYPE.ANY) return { status: 'NOERROR', reason: NO_DATA }
    return { status: 'NOERROR', answers: [nameRecord('PTR', undefined, nodeTtlSeconds, target)] }
  }

  #resolveApex(type: number): Answer {
    const { domain, nodeTtlSeconds } = this.#settings
    const self = this.#sources.catalog.view.node(this.#sources.nodeName)
    const server = self && nodeName(self, domain)
    const ip = parseIp(self?.address ?? '')
    const servers = [nameRecord('NS', undefined, nodeTtlSeconds, server ?? `ns.${domain}`)]
    const additional = server === undefined || ip === undefined ? [] : [addressRecord(server, nodeTtlSeconds, ip)]
    if (type === TYPE.NS) return this.#positive(servers, additional)
    if (type !== TYPE.SOA && type !== TYPE.ANY) return this.#negative('NOERROR', NO_DATA)
    return { status: 'NOERROR', answers: [this.#soa()], authority: servers, additional }
  }

  #positive(answers: readonly DnsRecord[], additional: readonly DnsRecord[] = []): Answer {
    return answers.length === 0 ? this.#negative('NOERROR', NO_DATA) : { status: 'NOERROR', answers, additional }
  }

  #negative(status: 'NOERROR' | 'NXDOMAIN', reason: string): Answer {
    return { status, authority: [this.#soa()], reason }
  }

  #soa(): DnsRecord {
    return soaRecord(this.#settings.domain, this.#settings.negativeTtlSeconds, Math.floor(Date.now() / 1000))
  }
}

/**
 * Indexes nodes by lowercase name. Also adds each parent domain of a name, with the value undefined. For example,
 * `a.example.com` adds `example.com` and `com`.
 */
function indexNodes(nodes: readonly CatalogNode[]): Map<string, CatalogNode | undefined> {
  const index = new Map<string, CatalogNode | undefined>()
  for (const node of nodes) {
    const name = node.name.toLowerCase()
    index.set(name, node)
    for (let dot = name.indexOf('.'); dot >= 0; dot = name.indexOf('.', dot + 1))
      index.set(name.slice(dot + 1), index.get(name.slice(dot + 1)))
  }
  return index
}
