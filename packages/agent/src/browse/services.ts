import { formatHostPort } from 'hearsay-common'
import type { ServiceInstance } from 'hearsay/plugins'
import type { CatalogNode } from 'hearsay/unstable/admin'
import { SCHEMA } from '../http/responses.ts'
import type { AgentNode } from '../options.ts'
import type { CheckSummary, ServiceResponse, ServicesResponse } from './responses.ts'

const MAX_FAILING_CHECKS = 200
/** When a list covers many nodes, each check's output is cut to this length. */
const SHORT_OUTPUT = 200

/**
 * Counts the instances of each service by health, and lists the checks that are not passing. If `only` is set, the
 * result is limited to the node with that name.
 */
export function listServices(agent: AgentNode, only?: string): ServicesResponse {
  const { view, isReady } = agent.catalog
  const checksOf = checkReader(agent, SHORT_OUTPUT)
  const isSelected = ({ name }: CatalogNode): boolean => name === (only ?? name)
  const services = Array.from(view.services(), ([name, tags]) => {
    const counts = { passing: 0, warning: 0, critical: 0 }
    const instances = view.instances(name).filter((one) => one.name === name && isSelected(one.node))
    for (const { status } of instances) counts[status]++
    return { name, tags: only === undefined ? tags : [...new Set(instances.flatMap((one) => one.tags))], ...counts }
  }).filter(({ passing, warning, critical }) => passing + warning + critical > 0)
  const failing = view
    .nodes()
    .filter(isSelected)
    .flatMap((node) => {
      const unhealthy = view.instancesOn(node.name).filter(({ status }) => status !== 'passing')
      return [undefined, ...unhealthy]
        .flatMap((one) => checksOf(node, one))
        .filter(({ status }) => status !== 'passing')
    })
  return {
    schema: SCHEMA,
    isReady,
    services,
    failingChecks: failing.length,
    checks: failing.slice(0, MAX_FAILING_CHECKS),
  }
}

/**
 * Lists a service's instances. If `node` is given, lists only the instances on that node, and includes their full check
 * output.
 */
export function describeService(
  agent: AgentNode,
  domain: string,
  query: { readonly name: string; readonly node?: string | undefined },
): ServiceResponse {
  const { view, isReady } = agent.catalog
  const checksOf = checkReader(agent, query.node === undefined ? SHORT_OUTPUT : Infinity)
  const selected = view.instances(query.name).filter(({ node }) => node.name === (query.node ?? node.name))
  const instances = selected.map((instance) => {
    const { node, id, host, port, status, tags } = instance
    const checks = [...checksOf(node), ...checksOf(node, instance)]
    return { node: node.name, id, address: port === 0 ? host : formatHostPort(host, port), status, tags, checks }
  })
  const isLabel = !query.name.includes('.') && Buffer.byteLength(query.name) <= 63
  return { schema: SCHEMA, isReady, dnsName: isLabel ? `${query.name}.service.${domain}` : null, instances }
}

/**
 * Returns a function that lists a service instance's health checks. Without an instance, the function lists the node's
 * checks.
 */
function checkReader(agent: AgentNode, maxOutput: number): (node: CatalogNode, of?: ServiceInstance) => CheckSummary[] {
  const restarting = new Set(agent.stats().catalog.restarting)
  return (node, instance) => {
    const hasFailed = node.checks.some(({ id, status }) => id === 'serfHealth' && status === 'critical')
    return (instance ?? node).checks.map(({ id, name, status, output, notes }) => {
      const text = output || notes
      return {
        node: node.name,
        service: instance?.name ?? null,
        instance: instance?.id ?? null,
        id,
        name,
        status,
        isStale: (hasFailed || restarting.has(node.name)) && (id !== 'serfHealth' || instance !== undefined),
        output: text.length > maxOutput ? `${text.slice(0, maxOutput)}…` : text,
      }
    })
  }
}
