import { ConsulError, type ConsulRequest } from './route.ts'

/** A way in which Consul divides its data, and the values that select the only part that hearsay has. */
interface Scope {
  readonly feature: string
  readonly accepted: readonly string[]
}

const NAMESPACE: Scope = { feature: 'namespaces', accepted: ['default', '*'] }
const PARTITION: Scope = { feature: 'admin partitions', accepted: ['default'] }
const PEER: Scope = { feature: 'cluster peering', accepted: [] }
const SAMENESS_GROUP: Scope = { feature: 'sameness groups', accepted: [] }

const PARAMETERS: ReadonlyMap<string, Scope> = new Map([
  ['ns', NAMESPACE],
  ['partition', PARTITION],
  ['peer', PEER],
  ['sameness-group', SAMENESS_GROUP],
  ['sg', SAMENESS_GROUP],
  ['segment', { feature: 'network segments', accepted: ['_all'] }],
])
const HEADERS: ReadonlyMap<string, Scope> = new Map([
  ['x-consul-namespace', NAMESPACE],
  ['x-consul-partition', PARTITION],
])
const FIELDS: ReadonlyMap<string, Scope> = new Map([
  ['namespace', NAMESPACE],
  ['partition', PARTITION],
  ['peername', PEER],
])

/** @throws ConsulError 400 if a parameter or a header selects data that hearsay does not have, such as a namespace. */
export function checkRequestScope({ query, headers }: Pick<ConsulRequest, 'query' | 'headers'>): void {
  if (query.size > 0) for (const [name, value] of query) refuse(problemOf(PARAMETERS.get(name), `?${name}`, value))
  for (const [name, scope] of HEADERS)
    if (name in headers) refuse(problemOf(scope, `the header ${name}`, headers[name]))
}

/** Like {@link checkRequestScope}, for the fields of a JSON object. */
export function checkBodyScope(object: unknown): void {
  for (const [name, value] of Object.entries(object ?? {})) refuse(fieldScopeProblem(name, value))
}

/** Returns the reason to refuse a field, if the field selects data that hearsay does not have. */
export function fieldScopeProblem(name: string, value: unknown): string | undefined {
  return problemOf(FIELDS.get(name.toLowerCase()), `"${name}"`, value)
}

function problemOf(scope: Scope | undefined, subject: string, value: unknown): string | undefined {
  if (scope === undefined || !value) return undefined
  if (typeof value === 'string' && scope.accepted.includes(value.toLowerCase())) return undefined
  return `hearsay does not implement Consul's ${scope.feature}: remove ${subject}`
}

function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new ConsulError(400, problem)
}
