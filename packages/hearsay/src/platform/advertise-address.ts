import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { isIP, isIPv6 } from 'node:net'
import { networkInterfaces } from 'node:os'
import { assertNotAborted, HearsayError, type HostPort, isUnspecified, parseIp } from 'hearsay-common'
import { sleep } from 'hearsay-common/node'
import { DEFAULT_PORT } from '../node/settings.ts'
import { lookUpHost } from './discovery/look-up-host.ts'
import { parseSeedSource } from './discovery/parse-seed.ts'
import { isLoopbackHost, type NodeOptions } from './options.ts'

/**
 * Addresses for finding the default route. They are reserved for documentation (RFC 3849, RFC 5737), so a route lookup
 * matches no other route.
 */
const BEYOND_DEFAULT_ROUTE = ['2001:db8::1', '198.51.100.1']
/** Matches link-local addresses (fe80::/10 and 169.254.0.0/16), which are valid only on one network segment. */
const LINK_LOCAL = /^(?:fe[89ab].:|169\.254\.)/i
/** Matches the interfaces through which a host reaches its own containers and virtual machines. */
const LOCAL_BRIDGE = /^(?:docker|br-[\da-f]{12}$|podman|cni|virbr|lx[cd]br|incusbr)/
/** How long a node with seeds waits for its machine to get an address, and how often it looks. */
const LINK = { timeoutMs: 30_000, pollMs: 250 } as const
/** How long a starting node waits for a seed's host name to resolve. */
const LOOKUP_TIMEOUT_MS = 1000
/** How long it waits for a discovery source, which may have to ask a cloud's API. */
const DISCOVERY_TIMEOUT_MS = 5000

/**
 * Resolves the host name in an `advertise` option to an IP address. The address family (IPv4 or IPv6) must be
 * compatible with `bind`.
 *
 * @throws {HearsayError} `ERR_BAD_ADDRESS` if the name has no such address, or if it means only this machine.
 */
export async function resolveAdvertiseAddress(bind: HostPort, { host, port }: HostPort): Promise<HostPort> {
  if (parseIp(host) !== undefined) return { host, port }
  const all = await lookUpHost(host).catch(() => [])
  // Debian and Ubuntu map a machine's own name to 127.0.1.1.
  const found = all.filter((one) => !isLoopbackHost(one) || isLoopbackHost(bind.host) || host === 'localhost')
  if (found.length === 0 && all.length > 0) {
    const problem = `advertise "${host}" resolves to the loopback address ${all[0]}, which other machines cannot reach`
    throw new HearsayError('ERR_BAD_ADDRESS', `${problem}: remove advertise, use an IP address, or correct /etc/hosts`)
  }
  const ofBindFamily = found.find((address) => isIPv6(address) === isIPv6(bind.host))
  const address = ofBindFamily ?? (bind.host === '::' ? found[0] : undefined)
  if (address !== undefined) return { host: address, port }
  const problem = `advertise "${host}" does not resolve to an address at which bind "${bind.host}" can be reached`
  throw new HearsayError('ERR_BAD_ADDRESS', `${problem}: check the name, or use an IP address`)
}

/**
 * Returns the address that a node advertises by default. If `bind` is a wildcard, picks the interface that leads to a
 * seed, or else the interface with the default route. If the machine has no network yet, a node with seeds waits for it.
 *
 * @throws {HearsayError} `ERR_NO_ADVERTISE` if the machine has no usable address, or if it has several and the routing
 *   table does not single one out; `ERR_ABORTED`.
 */
export async function defaultAdvertiseAddress(
  bind: HostPort,
  seeds: readonly HostPort[],
  { join = [], signal }: Pick<NodeOptions, 'join' | 'signal'>,
): Promise<HostPort> {
  const ip = parseIp(bind.host)
  if (ip === undefined || !isUnspecified(ip)) return bind
  const hosts = seeds.map(({ host }) => host).filter((host) => !isLoopbackHost(host))
  const numeric = hosts.filter((host) => isIP(host) !== 0)
  for (let waitedMs = 0; ; waitedMs += LINK.pollMs) {
    const listed = Object.entries(networkInterfaces())
      .flatMap(([name, addresses = []]) => addresses.map((address) => ({ ...address, name })))
      .filter(({ internal, address }) => !internal && isUsable(bind, address))
    const candidates = listed.filter(({ name }) => !LOCAL_BRIDGE.test(name)).map(({ address }) => address)
    // The routes come first, because the list of interfaces omits a link without a carrier.
    const host =
      (await routeTo(bind, numeric)) ??
      (listed.length > 1
        ? await routeTo(bind, await lookUpBriefly([...hosts, ...(await discover(join))]))
        : undefined) ??
      (await routeTo(bind)) ??
      (candidates.length === 1 && numeric.length === 0 ? candidates[0] : undefined)
    if (host !== undefined) return { host, port: bind.port }
    if (join.length === 0 || waitedMs >= LINK.timeoutMs) {
      const found = candidates.length === 0 ? 'no external address' : `the addresses ${candidates.join(', ')}`
      const problem = `bind is ${bind.host}, and this machine has ${numeric.length > 0 ? 'no route to a seed' : found}`
      const advice =
        'check its network, or set the advertise option to the address at which other members reach this node'
      throw new HearsayError('ERR_NO_ADVERTISE', `${problem}: ${advice}`)
    }
    await sleep(LINK.pollMs)
    assertNotAborted(signal)
  }
}

/** Returns the local address of the first route to one of `targets`, by default that of the default route. */
export async function routeTo(
  bind: HostPort,
  targets: readonly string[] = BEYOND_DEFAULT_ROUTE,
): Promise<string | undefined> {
  return (await Promise.all(targets.map(sourceAddressTo))).find((source) => source && isUsable(bind, source))
}

function isUsable(bind: HostPort, address: string): boolean {
  return !isLoopbackHost(address) && !LINK_LOCAL.test(address) && (isIPv6(bind.host) || !isIPv6(address)) // :: accepts both families
}

/** Returns the first hosts that the discovery sources in `join` list. mDNS is left out, because it answers on any network. */
async function discover(join: string | readonly string[]): Promise<string[]> {
  const sources = [join].flat().flatMap((seed) => parseSeedSource(seed, DEFAULT_PORT) ?? [])
  const timeout = sleep(DISCOVERY_TIMEOUT_MS, { ref: false }).then(() => [])
  const lists = sources.flatMap((source) =>
    source.announce ? [] : Promise.race([source.find().catch(() => []), timeout]),
  )
  return (await Promise.all(lists)).flatMap((list) => list.slice(0, 8).map(({ host }) => host))
}

async function lookUpBriefly(names: readonly string[]): Promise<string[]> {
  const timeout = sleep(LOOKUP_TIMEOUT_MS, { ref: false }).then(() => [])
  return (await Promise.all(names.map((name) => Promise.race([lookUpHost(name).catch(() => []), timeout])))).flat()
}

/** Returns the local address that the OS would use to reach `target`. Sends no packets. */
export async function sourceAddressTo(target: string): Promise<string | undefined> {
  const socket = createSocket(isIPv6(target) ? 'udp6' : 'udp4')
  try {
    socket.bind({ port: 0, exclusive: true }) // otherwise a node:cluster worker would get the primary's socket
    socket.connect(9, target)
    await once(socket, 'connect')
    return socket.address().address
  } catch {
    return undefined // there is no route
  } finally {
    socket.close()
  }
}
