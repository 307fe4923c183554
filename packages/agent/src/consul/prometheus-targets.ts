import { formatHostPort } from 'hearsay-common'
import type { ServiceInstance } from 'hearsay/plugins'

/** Converts an instance to a target group of Prometheus's `http_sd_configs`. */
export function prometheusTargets({ name, id, host, port, tags, meta, status, node }: ServiceInstance): object {
  const withPrefix = (prefix: string, map: object): [string, unknown][] =>
    Object.entries(map).map(([key, value]) => [prefix + key.replace(/\W/g, '_'), value])
  const labels = {
    service: name,
    service_id: id,
    node: node.name,
    dc: node.datacenter,
    health: status,
    tags: `,${tags.join(',')},`,
    ...Object.fromEntries([...withPrefix('service_metadata_', meta), ...withPrefix('metadata_', node.meta)]),
  }
  return { targets: [formatHostPort(host, port)], labels: Object.fromEntries(withPrefix('__meta_hearsay_', labels)) }
}
