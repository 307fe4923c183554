import { nearest } from 'hearsay-common'
import { JsonFields } from '../consul/json-body.ts'
import { fieldScopeProblem } from '../consul/scopes.ts'
import type { CheckDefinition, ServiceDefinition } from './api.ts'
import { CHECK_FIELDS, reject, SERVICE_FIELDS } from './definitions.ts'

/**
 * Where a service or check definition came from. A definition from a file must not have unknown fields. A definition
 * from a request may have them, because the client can be newer than the agent.
 */
export type Source = 'request' | 'file'

const { aliasRules: _internal, ...PUBLIC_CHECK_FIELDS } = CHECK_FIELDS
/**
 * Maps Consul's field names to hearsay's field names. The Consul names are written in lowercase, without underscores.
 */
const CHECK_NAMES = namesOf(PUBLIC_CHECK_FIELDS, { checkid: 'id', scriptargs: 'args', header: 'headers' })
const SERVICE_NAMES = namesOf(SERVICE_FIELDS, { service: 'name', check: 'check' })
const UNSUPPORTED = /^(?:udp|h2ping|dockercontainerid|osservice|script|kind|proxy|connect|socketpath|ports)$/
const IGNORED = /^(?:token|shell|namespace|partition|locality)$/

function namesOf(fields: object, aliases: Record<string, string>): ReadonlyMap<string, string> {
  const names = Object.keys(fields).map((field) => [field.replace(/Ms$/, '').toLowerCase(), field] as const)
  return new Map([...names, ...Object.entries(aliases)])
}

/** Converts a check from Consul's format. Field names are case-insensitive. The result is not validated. */
export function readCheck(json: unknown, source: Source): CheckDefinition {
  return readFields(json, 'check', CHECK_NAMES, source)
}

/** Converts a service from Consul's format. Field names are case-insensitive. The result is not validated. */
export function readService(json: unknown, source: Source): ServiceDefinition {
  const { check, checks = [], ...service } = readFields(json, 'service', SERVICE_NAMES, source)
  if (!Array.isArray(checks)) reject('Invalid service: checks must be an array')
  const fields = new JsonFields(service)
  const weights = fields.object('Weights')
  const addresses = fields
    .objectMap('TaggedAddresses')
    ?.map(([name, each]) => [name, { address: each.string('Address') ?? '', port: each.integer('Port') ?? 0 }] as const)
  return {
    ...(service as { name: string }),
    ...(weights && { weights: { passing: weights.integer('Passing') ?? 0, warning: weights.integer('Warning') ?? 0 } }),
    ...(addresses && { taggedAddresses: Object.fromEntries(addresses) }),
    checks: [check, ...(checks as unknown[])].filter((each) => !isEmpty(each)).map((each) => readCheck(each, source)),
  }
}

function readFields(
  json: unknown,
  what: string,
  names: ReadonlyMap<string, string>,
  source: Source,
): Record<string, unknown> {
  if (typeof json !== 'object' || Array.isArray(json)) reject(`Invalid ${what}: it must be an object`)
  const fields: Record<string, unknown> = {}
  for (const [key, value] of Object.entries(json ?? {})) {
    const name = key.toLowerCase().replaceAll('_', '')
    const field = names.get(name)
    if (field === undefined) checkUnknown(key, name, value, { what, names, source })
    else if (value === null || value === '' || value === 0 || (name === 'args' && isEmpty(value)))
      continue // Go's zero values
    else if (!field.endsWith('Ms')) fields[field] = value
    else if (source === 'file' && typeof value === 'number') reject(`Invalid ${what}: ${key} needs a unit, as in "10s"`)
    else fields[field] = new JsonFields({ [key]: value }).duration(key)
  }
  return fields
}

function checkUnknown(
  key: string,
  name: string,
  value: unknown,
  { what, names, source }: { what: string; names: ReadonlyMap<string, string>; source: Source },
): void {
  const problem = fieldScopeProblem(key, value)
  if (problem !== undefined) reject(`Invalid ${what}: ${problem}`)
  if (UNSUPPORTED.test(name)) {
    const hasSidecar = name === 'connect' && Object.values(value ?? {}).some((each) => Boolean(each))
    if (hasSidecar || !isEmpty(value)) reject(`Invalid ${what}: hearsay does not support "${key}"`)
  } else if (source === 'file' && !IGNORED.test(name)) {
    const guess = names.get(nearest(name, [...names.keys()]) ?? '')?.replace(/Ms$/, '')
    reject(`Invalid ${what}: unknown key "${key}"${guess === undefined ? '' : `; did you mean "${guess}"?`}`)
  }
}

/** Returns whether a value holds nothing but Go's zero values. */
function isEmpty(value: unknown, depth = 0): boolean {
  if (typeof value !== 'object' || value === null) return !value
  return depth < 4 && Object.values(value).every((each) => isEmpty(each, depth + 1))
}
