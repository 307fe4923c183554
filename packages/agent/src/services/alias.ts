import type { Catalog, CatalogView } from 'hearsay/plugins'
import { RulePermissions } from '../consul/acl.ts'
import type { Check } from './definitions.ts'
import type { CheckResult } from './probes/probe.ts'

const READY_POLL_MS = 250

/**
 * Watches the target of an alias check, and reports its health after every possible change.
 * @returns A function that stops the reports.
 */
export function followAlias(
  check: Check,
  self: string,
  catalog: Catalog,
  report: (result: CheckResult) => void,
): () => void {
  const node = check.aliasNode || self
  let timer: NodeJS.Timeout | undefined
  const evaluate = (): void => {
    const isKnown = node === self || catalog.isReady // an incomplete catalog must not read as a missing target
    timer = isKnown ? undefined : setTimeout(evaluate, READY_POLL_MS)
    if (isKnown) report(mirror(check, node, node === self, catalog.view))
  }
  timer = setTimeout(evaluate, 0)
  const unsubscribe = catalog.view.subscribe((changed) => {
    if (changed.has(`node:${node}`)) timer ??= setTimeout(evaluate, 10)
  })
  return () => {
    unsubscribe()
    clearTimeout(timer)
  }
}

function mirror(check: Check, name: string, isSelf: boolean, view: CatalogView): CheckResult {
  const { id, aliasService, aliasNode, aliasRules } = check
  const node = view.node(name)
  const instance = aliasService ? view.instancesOn(name).find((each) => each.id === aliasService) : undefined
  if (node === undefined) return { status: 'critical', output: `Node ${name} could not be found` }
  const mayRead = (service: string): boolean =>
    aliasRules === undefined || new RulePermissions(aliasRules).allows('service', service, 'read')
  if (aliasService && !(instance && mayRead(instance.name)))
    return { status: 'critical', output: `Service ${aliasService} could not be found on node ${name}` }
  // The aliases among a node's own checks would keep each other critical.
  const ofNode = node.checks.filter(
    (each) => !(isSelf && each.type === 'alias') && (aliasNode || each.id !== 'serfHealth'),
  )
  const checks = [...ofNode, ...(instance?.checks ?? []).filter((each) => !isSelf || each.id !== id)]
  const worst = checks.find(({ status }) => status === 'critical') ?? checks.find(({ status }) => status === 'warning')
  if (worst !== undefined)
    return { status: worst.status, output: `Aliased check "${worst.name}" failing: ${worst.output}` }
  return { status: 'passing', output: checks.length === 0 ? 'No checks found.' : 'All checks passing.' }
}
