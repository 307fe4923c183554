import { nearest, parseBoolean, parseDuration } from 'hearsay-common'
import { JsonFields } from '../consul/json-body.ts'
import { fieldScopeProblem } from '../consul/scopes.ts'
import type { CheckDefinition, ServiceDefinition } from './api.ts'
import { CHECK_FIELDS, reject, SERVICE_FIELDS } from './definitions.ts'

/**
 * Where a service or check definition came from. A definition from a file must not have unknown fields. A definition
 * from a request may have them, because the client can be newer than the agent. So may a `body`, which is a request
 * that a user has saved in a file.
 */
export type Source = 'request' | 'body' | 'file'

/** Receives a description of each field that has no effect. */
export type Warn = (message: string) => void

/** The source of a definition. */
interface Context {
  readonly what: string
  readonly names: ReadonlyMap<string, string>
  readonly source: Source
  readonly warn: Warn | undefined
}

const { aliasRules: _internal, ...PUBLIC_CHECK_FIELDS } = CHECK_FIELDS
/**
 * Maps Consul's field names to hearsay's field names. The Consul names are written in lowercase, without underscores.
 */
const CHECK_NAMES = namesOf(PUBLIC_CHECK_FIELDS, { checkid: 'id', scriptargs: 'args', header: 'headers' })
const SERVICE_NAMES = namesOf(SERVICE_FIELDS, { service: 'name', check: 'check' })
const WEIGHT_NAMES = namesOf({ passing: 0, warning: 0 }, {})
const ADDRESS_NAMES = namesOf({ address: 0, port: 0 }, {})
const UNSUPPORTED =
  /^(?:udp|h2ping|dockercontainerid|osservice|script|kind|proxy(?:destination)?|connect|socketpath|ports)$/
/** Fields that only matter to Consul's servers, or to a type of check that is refused. */
const WITHOUT_EFFECT = /^(?:token|shell|locality|h2pingusetls)$/
const SCOPES = /^(?:namespace|partition)$/
const INTEGERS = /^(?:port|outputMaxSize|\w+Before\w+)$/
const BOOLEANS = /^(?:disableRedirects|\w+UseTls|tlsSkipVerify|enableTagOverride|replicate)$/

function namesOf(fields: object, aliases: Record<string, string>): ReadonlyMap<string, string> {
  const names = Object.keys(fields).map((field) => [field.replace(/Ms$/, '').toLowerCase(), field] as const)
  return new Map([...names, ...Object.entries(aliases)])
}

/** Converts a check from Consul's format. Field names are case-insensitive. The result is not validated. */
export function readCheck(json: unknown, source: Source, warn?: Warn): CheckDefinition {
  return readFields(unwrap(json, 'check'), { what: 'check', names: CHECK_NAMES, source, warn })
}

/** Converts a service from Consul's format. Field names are case-insensitive. The result is not validated. */
export function readService(json: unknown, source: Source, warn?: Warn): ServiceDefinition {
  const context = { what: 'service', names: SERVICE_NAMES, source, warn }
  const { check, checks = [], ...service } = readFields(unwrap(json, 'service'), context)
  if (!Array.isArray(checks) && source === 'request') reject('Invalid service: checks must be an array')
  const fields = new JsonFields(service)
  const weights = fields.object('Weights')
  const addresses = fields.objectMap('TaggedAddresses')?.map(([name, each]) => {
    readFields(each.value, { ...context, what: 'tagged address', names: ADDRESS_NAMES })
    return [name, { address: each.string('Address') ?? '', port: each.integer('Port') ?? 0 }] as const
  })
  if (weights) readFields(weights.value, { ...context, what: 'weights', names: WEIGHT_NAMES })
  // Consul reads files and requests differently. The order of the checks decides their default ids.
  const [all, weight] = source === 'file' ? [[checks, check], 1] : [[check, checks], 0]
  return {
    ...(service as { name: string }),
    ...(weights && {
      weights: { passing: weights.integer('Passing') ?? weight, warning: weights.integer('Warning') ?? weight },
    }),
    ...(addresses && { taggedAddresses: Object.fromEntries(addresses) }),
    checks: all.flat().flatMap((each) => (isEmpty(each) ? [] : readCheck(each, source, warn))),
  }
}

/** Converts a definition to the body of a registration request. */
export function toRequestBody(definition: ServiceDefinition | CheckDefinition): object {
  const fields = Object.entries(definition).map(([field, value]): [string, unknown] => {
    if (field === 'checks') return [field, (value as CheckDefinition[]).map(toRequestBody)]
    return field.endsWith('Ms') ? [field.slice(0, -2), Math.round(Number(value) * 1e6)] : [field, value]
  })
  return Object.fromEntries(fields)
}

/** Returns the definition in `{ "service": { … } }`, which is how a file has it. */
function unwrap(json: unknown, what: string): unknown {
  const entries = Object.entries(typeof json === 'object' ? (json ?? {}) : {})
  const [key, value] = entries[0] ?? ['']
  if (entries.length !== 1 || typeof value !== 'object' || ![what, `${what}s`].includes(key.toLowerCase())) return json
  const all = [value].flat() as unknown[]
  return all.length === 1 ? all[0] : reject(`Invalid ${what}: a request registers one ${what}, not ${all.length}`)
}

function readFields(json: unknown, context: Context): Record<string, unknown> {
  const { what, names, source, warn } = context
  if (typeof json !== 'object' || Array.isArray(json)) reject(`Invalid ${what}: it must be an object`)
  const fields: Record<string, unknown> = {}
  for (const [key, value] of Object.entries(json ?? {})) {
    const name = key.toLowerCase().replaceAll('_', '')
    const field = names.get(name)
    if (field === undefined) checkUnknown(key, name, value, context)
    else if (value === null || value === '' || value === 0 || (name === 'args' && isEmpty(value)))
      continue // Go's zero values
    else {
      if (field in fields) warn?.(`"${key}" replaces another spelling of the same key in this ${what}`)
      if (/^(?:name|id)$/.test(field) && typeof value === 'string' && value !== value.trim())
        warn?.(`the ${field} ${JSON.stringify(value)} has whitespace around it`)
      fields[field] = source === 'request' ? readRequestField(key, field, value) : readTyped(key, field, value, context)
    }
  }
  return fields
}

function readRequestField(key: string, field: string, value: unknown): unknown {
  return field.endsWith('Ms') ? new JsonFields({ [key]: value }).duration(key) : value
}

/** Reads a field that a person has written. */
function readTyped(key: string, field: string, value: unknown, { what, source }: Context): unknown {
  if (BOOLEANS.test(field) && typeof value === 'string') return parseBoolean(value) ?? value
  if (INTEGERS.test(field) && typeof value === 'string' && /^\d+$/.test(value)) return Number(value)
  if (/^(?:meta|headers)$/.test(field) && Array.isArray(value) && value.length > 0)
    reject(`Invalid ${what}: ${key} must be a map, not a list`)
  if (!field.endsWith('Ms')) return value
  // A number in a request counts nanoseconds, so a small one lacks its unit too.
  const isNanoseconds = source === 'body' && typeof value === 'number' && value >= 1e6
  if (Number(value) > 0 && !isNanoseconds) reject(`Invalid ${what}: ${key} needs a unit, as in "10s"`)
  return (typeof value === 'string' ? parseDuration(value, 'ms') : undefined) ?? readRequestField(key, field, value)
}

function checkUnknown(key: string, name: string, value: unknown, { what, names, source, warn }: Context): void {
  const problem = fieldScopeProblem(key, value)
  if (problem !== undefined) reject(`Invalid ${what}: ${problem}`)
  if (UNSUPPORTED.test(name)) {
    const hasSidecar = name === 'connect' && Object.values(value ?? {}).some((each) => Boolean(each))
    if (hasSidecar || !isEmpty(value)) reject(`Invalid ${what}: hearsay does not support "${key}"`)
  } else if (WITHOUT_EFFECT.test(name)) {
    if (!isEmpty(value)) warn?.(`Consul's "${key}" of a ${what} has no effect in hearsay: remove it`)
  } else if (source !== 'request' && !SCOPES.test(name)) {
    const guess = names.get(nearest(name, [...names.keys()]) ?? '')?.replace(/Ms$/, '')
    const unknown = `unknown key "${key}"${guess === undefined ? '' : `; did you mean "${guess}"?`}`
    if (source === 'file') reject(`Invalid ${what}: ${unknown}`)
    warn?.(`the ${what} has an ${unknown}`)
  }
}

/** Returns whether a value holds nothing but Go's zero values. */
function isEmpty(value: unknown, depth = 0): boolean {
  if (typeof value !== 'object' || value === null) return !value
  return depth < 4 && Object.values(value).every((each) => isEmpty(each, depth + 1))
}
