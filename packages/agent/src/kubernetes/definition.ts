import { createHash } from 'node:crypto'
import * as v from 'valibot'
import { DNS_LABEL, type Port } from './objects.ts'

/**
 * A service's definition, as declared by one import source. A source is a Kubernetes cluster or a datacenter's catalog.
 * The definition is stored as JSON in the catalog and in imported EndpointSlices.
 */
export interface Definition {
  readonly namespace: string
  readonly name: string
  /** When the exported Service was created, as an ISO 8601 time. */
  readonly createdAt: string
  readonly headless: boolean
  readonly ports: readonly Port[]
}

const SUFFIX = '-clusterset'

const label = v.pipe(v.string(), v.regex(DNS_LABEL))
const port = v.object({
  name: v.union([v.literal(''), label]),
  port: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(65535)),
  protocol: v.picklist(['TCP', 'UDP', 'SCTP']),
})
const schema = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    namespace: label,
    name: v.pipe(label, v.regex(/^[a-z]/)),
    createdAt: v.pipe(v.string(), v.maxLength(32)),
    headless: v.boolean(),
    ports: v.pipe(v.array(port), v.minLength(1), v.maxLength(100)),
  }),
)

/** Parses a service definition. Returns undefined if it would not be valid for a Kubernetes Service. */
export function parseDefinition(json: unknown): Definition | undefined {
  const result = v.safeParse(schema, json)
  return result.success ? result.output : undefined
}

/**
 * Merges the definitions of one service from several sources, as KEP-1645 specifies. The ports are combined. In a
 * conflict, the oldest export wins. The order of the sources does not matter.
 */
export function mergeDefinitions(bySource: ReadonlyMap<string, Definition>): Definition & { conflict: string | null } {
  const sorted = [...bySource].sort(([a, x], [b, y]) => (`${x.createdAt} ${a}` < `${y.createdAt} ${b}` ? -1 : 1))
  const oldest = sorted[0]?.[1] as Definition
  const ports: Port[] = []
  for (const candidate of sorted.flatMap(([, definition]) => definition.ports))
    if (!ports.some((taken) => clash(taken, candidate))) ports.push(candidate)
  const merged = { ...oldest, ports }
  if (sorted.every(([, definition]) => describe(definition) === describe(oldest))) return { ...merged, conflict: null }
  const declared = sorted.map(([source, definition]) => `${source} declares ${describe(definition)}`)
  return { ...merged, conflict: `${declared.join('; ')}; the result is ${describe(merged)}` }
}

/** Returns a string that identifies a port. Two ports have the same string only if they are equal. */
export function describePort({ name, port: number, protocol }: Port): string {
  return `${name}${name === '' ? '' : ':'}${number}/${protocol}`
}

/** Returns the name for an imported Service. The name has a suffix, to avoid colliding with a local Service. */
export function importedName(name: string): string {
  return (name.length + SUFFIX.length <= 63 ? name : `${name.slice(0, 39)}-${shortHash(name)}`) + SUFFIX
}

/** Returns a hash for use in a name. */
export function shortHash(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 12)
}

/** Returns whether two ports conflict. Each port of a Service needs a distinct name. */
function clash(a: Port, b: Port): boolean {
  return a.name === b.name || a.name === '' || b.name === '' || (a.port === b.port && a.protocol === b.protocol)
}

function describe({ ports, headless }: Definition): string {
  return ports.map(describePort).sort().join(', ') + (headless ? ' (headless)' : '')
}
