import { type Rules, STRINGS } from 'hearsay-common'
import type { InstanceQuery, ServiceInstance } from './api.ts'

/** The rules for an {@link InstanceQuery}. */
export const QUERY_RULES: Rules<InstanceQuery> = { tags: STRINGS, passing: 'boolean', near: ['boolean', 'string'] }

/**
 * Filters and orders instances. Instances without a round-trip time estimate come last.
 *
 * @param rtt - Estimates the round-trip time between two members, like `node.rtt()`. The second member defaults to this
 *   node.
 * @example
 * selectInstances([], { passing: true, near: true }, (from, to) => node.rtt(from, to))
 */
export function selectInstances(
  instances: readonly ServiceInstance[],
  { tags = [], passing, near = false }: InstanceQuery,
  rtt: (a: string, b?: string) => number | undefined,
): readonly ServiceInstance[] {
  const wanted = tags.map((tag) => tag.toLowerCase())
  const selected = instances.filter(
    (instance) =>
      (passing === false || instance.status === 'passing' || (instance.status === 'warning' && passing !== true)) &&
      wanted.every((tag) => instance.tags.some((other) => other.toLowerCase() === tag)),
  )
  if (near === false) return Object.freeze(selected)
  const distanceTo = ({ node }: ServiceInstance): number =>
    (near === true ? rtt(node.name) : rtt(node.name, near)) ?? Number.MAX_VALUE
  const measured = selected.map((instance) => ({ instance, distance: distanceTo(instance) }))
  return Object.freeze(measured.sort((a, b) => a.distance - b.distance).map(({ instance }) => instance))
}
