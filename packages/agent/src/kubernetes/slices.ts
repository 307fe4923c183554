import type { Finding } from 'hearsay'
import { formatIp, isLoopback, parseIp } from 'hearsay-common'
import { describePort, shortHash } from './definition.ts'
import { DEFINITION, keyOf, type KubeSlice, MANAGED_BY, MANAGER, type Port, SERVICE_NAME, SOURCE } from './objects.ts'
import { problem } from './problems.ts'
import type { Endpoint, Offer } from './sources.ts'

/** The annotation that records when an importer last checked the slice against its source. */
export const SYNCED_AT = 'hearsay/synced-at'

/** The maximum number of endpoints per slice, as in Kubernetes' own controller. */
const MAX_ENDPOINTS = 100

/**
 * Builds a Service's EndpointSlices for one import source. Each slice has a single port, so that traffic reaches only
 * the endpoints that declare that port.
 *
 * @param declared - The ports of the merged Service, as `describePort` returns them.
 * @param existing - The Service's current slices.
 */
export function buildSlices(
  { source, definition, endpoints }: Offer & { readonly source: string },
  declared: ReadonlySet<string>,
  existing: readonly KubeSlice[],
  now: number,
): { slices: KubeSlice[]; problems: Finding[] } {
  const { namespace, name } = definition
  const labels = { [MANAGED_BY.endpointslices]: MANAGER, [SERVICE_NAME]: name }
  const annotations = {
    [SOURCE]: source,
    [DEFINITION]: JSON.stringify(definition),
    [SYNCED_AT]: new Date(now).toISOString(),
  }
  const slices: KubeSlice[] = []
  const add = (sliceName: string, addressType: string, ports: Port[], members: readonly Endpoint[]): void => {
    const entries = members.map(({ address, ready }) => ({ addresses: [address], conditions: { ready } }))
    slices.push({
      metadata: { namespace, name: sliceName, labels, annotations },
      addressType,
      ports,
      endpoints: entries,
    })
  }
  const refused: string[] = []
  const usable = endpoints.flatMap((endpoint) => {
    const address = endpointAddress(endpoint.address)
    if (address !== undefined && endpoint.port > 0) return [{ ...endpoint, address }]
    refused.push(`${endpoint.address} port ${endpoint.port}`)
    return []
  })
  const familyOf = ({ address }: Endpoint): string => (address.includes(':') ? 'IPv6' : 'IPv4')
  for (const [group, members] of Map.groupBy(usable, (one) => `${one.portName} ${one.port} ${familyOf(one)}`)) {
    const first = members[0] as Endpoint
    const port = definition.ports.find((one) => one.name === first.portName && declared.has(describePort(one)))
    if (port === undefined) continue
    for (const [sliceName, part] of pack(members, `${name}-${shortHash(`${source} ${group}`)}-`, existing))
      add(sliceName, familyOf(first), [{ ...port, port: first.port }], part)
  }
  if (slices.length === 0) add(`${name}-${shortHash(source)}`, 'IPv4', [], []) // records the definition
  if (refused.length === 0) return { slices, problems: [] }
  const subject = `${keyOf({ metadata: definition })} omits ${refused.length} of the endpoints from ${source}, such as ${refused[0]}`
  const reason = 'Kubernetes needs a port, and an IP address that is not loopback, link-local or multicast'
  return { slices, problems: [problem('ERR_KUBERNETES_SKIPPED', `${subject}: ${reason}`)] }
}

/**
 * Packs endpoints into slices. An endpoint never moves to another slice, because it could briefly be missing from both
 * slices.
 */
function pack(endpoints: readonly Endpoint[], prefix: string, existing: readonly KubeSlice[]): Map<string, Endpoint[]> {
  const order = (a: Endpoint, b: Endpoint): number => Number(a.ready) - Number(b.ready)
  const unplaced = new Map(endpoints.toSorted(order).map((endpoint) => [endpoint.address, endpoint])) // ready duplicates win
  const parts = new Map<string, Endpoint[]>()
  const place = (name: string, address = ''): void => {
    const endpoint = unplaced.get(address)
    if (endpoint !== undefined) parts.set(name, [...(parts.get(name) ?? []), endpoint])
    unplaced.delete(address)
  }
  for (const { metadata, endpoints: old } of existing)
    if (metadata.name.startsWith(prefix)) for (const { addresses } of old ?? []) place(metadata.name, addresses[0])
  let index = 0
  for (const address of [...unplaced.keys()].sort()) {
    while ((parts.get(prefix + index)?.length ?? 0) >= MAX_ENDPOINTS) index++
    place(prefix + index, address)
  }
  return parts
}

/** Returns the canonical form of an endpoint address, or undefined if the API server would reject the address. */
function endpointAddress(text: string): string | undefined {
  const bytes = parseIp(text)
  if (bytes === undefined || isLoopback(bytes)) return undefined
  const address = formatIp(bytes)
  return /^(?:0\.0\.0\.0$|::$|169\.254\.|22[4-9]\.|23\d\.|fe[89ab]\w:|ff\w\w:)/.test(address) ? undefined : address
}
