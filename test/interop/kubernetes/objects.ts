import type { KubeService, KubeSlice, Port } from '../../../packages/agent/src/kubernetes/objects.ts'

/** The default port of the Services below. */
export const HTTP: Port = { name: 'http', port: 80, protocol: 'TCP' }

/** Returns a Service in the namespace `shop` that asks to be exported. */
export function exportedService(
  name: string,
  ports: Port[] = [HTTP],
  metadata: Partial<KubeService['metadata']> = {},
): KubeService {
  return {
    metadata: { namespace: 'shop', name, annotations: { 'hearsay/export': 'true' }, ...metadata },
    spec: { ports },
  }
}

/** Returns a slice as Kubernetes' controller writes it. An address that starts with `!` is not ready. */
export function sliceOf(
  service: string,
  addresses: readonly string[],
  ports: Port[] = [{ ...HTTP, port: 8080 }],
  suffix = 'a',
): KubeSlice {
  return {
    metadata: { namespace: 'shop', name: `${service}-${suffix}`, labels: { 'kubernetes.io/service-name': service } },
    addressType: addresses[0]?.includes(':') === true ? 'IPv6' : 'IPv4',
    ports,
    endpoints: addresses.map((text) => ({
      addresses: [text.replace('!', '')],
      conditions: { ready: !text.startsWith('!') },
    })),
  }
}

/** Returns where kube-proxy would route a Service's ports, as sorted `PORT_NAME ADDRESS PORT`, with `!` if not ready. */
export function routesOf(slices: readonly KubeSlice[], service: string): string[] {
  const own = slices.filter(({ metadata }) => metadata.labels?.['kubernetes.io/service-name'] === service)
  const routes = own.flatMap(({ ports, endpoints }) =>
    (ports ?? []).flatMap(({ name, port }) =>
      (endpoints ?? []).map(
        ({ addresses, conditions }) => `${name} ${conditions?.ready === false ? '!' : ''}${addresses[0]} ${port}`,
      ),
    ),
  )
  return routes.sort()
}

/** Returns distinct IPv4 addresses. */
export function manyAddresses(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `10.9.${Math.floor(i / 200)}.${1 + (i % 200)}`)
}
