import type { HealthStatus } from 'hearsay/plugins'
import type { AgentClient, ConsulRequestOptions } from '../agent-client.ts'

/** A health check, as the CLI prints it. */
export interface CheckLine {
  readonly node: string
  readonly id: string
  readonly name: string
  /** Null for a check of the node. */
  readonly service: string | null
  readonly status: HealthStatus
  readonly output: string
}

/**
 * A service instance, as the CLI prints it. Its status is the worst status among its own checks and its node's checks.
 */
export interface InstanceLine {
  readonly node: string
  readonly id: string
  readonly address: string
  readonly port: number
  readonly status: HealthStatus
  readonly tags: readonly string[]
  readonly meta: Readonly<Record<string, string>>
  readonly checks: readonly CheckLine[]
}

type ConsulCheck = Record<'Node' | 'CheckID' | 'Name' | 'ServiceName' | 'Output' | 'Notes', string> & {
  Status: HealthStatus
}

interface ConsulInstance {
  Node: { Node: string; Address: string }
  Service: { ID: string; Address: string; Port: number; Tags: string[] | null; Meta: Record<string, string> | null }
  Checks: ConsulCheck[]
}

/** The health statuses, from best to worst. */
export const HEALTH_STATUSES: readonly HealthStatus[] = ['passing', 'warning', 'critical']

/** Returns the URL path for querying a service's instances and their health. */
export function healthPath(service: string): string {
  return `/v1/health/service/${encodeURIComponent(service)}`
}

/** Fetches the instances of a service. */
export async function fetchInstances(
  client: AgentClient,
  service: string,
  options: ConsulRequestOptions,
): Promise<InstanceLine[]> {
  const reply = await client.consul(healthPath(service), options)
  return reply.json<ConsulInstance[]>().map(({ Node, Service, Checks }) => ({
    node: Node.Node,
    id: Service.ID,
    address: Service.Address || Node.Address,
    port: Service.Port,
    status: HEALTH_STATUSES.findLast((status) => Checks.some(({ Status }) => Status === status)) ?? 'passing',
    tags: Service.Tags ?? [],
    meta: Service.Meta ?? {},
    checks: Checks.map(toCheckLine),
  }))
}

/** Fetches the health checks that have `status`, or all checks if `status` is `any`. */
export async function fetchChecks(client: AgentClient, status: string, dc: string | undefined): Promise<CheckLine[]> {
  return (await client.consul(`/v1/health/state/${status}`, { query: { dc } })).json<ConsulCheck[]>().map(toCheckLine)
}

/**
 * Converts a check to its CLI form. Some checks, such as maintenance checks, have no output. Their notes are shown
 * instead.
 */
function toCheckLine({ Node, CheckID, Name, ServiceName, Status, Output, Notes }: ConsulCheck): CheckLine {
  return { node: Node, id: CheckID, name: Name, service: ServiceName || null, status: Status, output: Output || Notes }
}
