import { validateHeaderName, validateHeaderValue } from 'node:http'
import { isIP } from 'node:net'
import { HearsayError } from 'hearsay'
import { errorMessage, parseBoolean, utf8Length } from 'hearsay-common'
import * as v from 'valibot'
import { validate } from '../http/validate.ts'
import type { CheckDefinition, LocalService, ServiceDefinition, ServiceOptions } from './api.ts'

/** A validated check. */
export interface Check extends CheckDefinition {
  readonly id: string
  readonly name: string
  readonly serviceId: string
  readonly type: 'http' | 'tcp' | 'grpc' | 'script' | 'ttl' | 'alias' | 'maintenance'
}

/** Validated services and checks. */
export interface Definitions {
  readonly services: readonly LocalService[]
  readonly checks: readonly Check[]
}

/** The id of the check that puts the node in maintenance mode. */
const NODE_MAINTENANCE = '_node_maintenance'
/** The id prefix of the checks that put services in maintenance mode. */
const SERVICE_MAINTENANCE = '_service_maintenance:'

const text = (max: number) => v.optional(v.pipe(v.string(), v.maxBytes(max, `must have at most ${max} bytes`)))
const integer = (min: number, max: number) => v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max))
const flag = v.optional(v.boolean())
const count = v.optional(integer(0, Number.MAX_SAFE_INTEGER))
const duration = v.optional(v.pipe(v.number(), v.minValue(0), v.maxValue(Number.MAX_SAFE_INTEGER)))
const uint16 = integer(0, 65_535)
const strings = v.array(v.string())

/** The fields of a {@link CheckDefinition}. */
export const CHECK_FIELDS: v.ObjectEntries = {
  id: text(512),
  name: text(512),
  serviceId: text(255),
  notes: text(4096),
  status: v.optional(v.picklist(['passing', 'warning', 'critical'])),
  http: text(8192),
  method: v.optional(v.pipe(v.string(), v.regex(/^[A-Za-z-]{1,32}$/, 'must be an HTTP method'))),
  headers: v.optional(v.record(v.string(), strings)),
  body: text(16_384),
  disableRedirects: flag,
  tcp: text(512),
  tcpUseTls: flag,
  grpc: text(512),
  grpcUseTls: flag,
  tlsSkipVerify: flag,
  tlsServerName: text(255),
  args: v.optional(v.pipe(strings, v.minLength(1))),
  ttlMs: duration,
  aliasService: text(255),
  aliasNode: text(255),
  aliasRules: v.optional(strings),
  intervalMs: duration,
  timeoutMs: duration,
  outputMaxSize: count,
  successBeforePassing: count,
  failuresBeforeWarning: count,
  failuresBeforeCritical: count,
  deregisterCriticalServiceAfterMs: duration,
}

/** The fields of a {@link ServiceDefinition}. */
export const SERVICE_FIELDS: v.ObjectEntries = {
  name: text(255),
  id: text(255),
  address: text(255),
  port: v.optional(uint16),
  tags: v.optional(strings),
  meta: v.optional(v.record(v.string(), v.string())),
  weights: v.optional(v.strictObject({ passing: uint16, warning: uint16 })),
  taggedAddresses: v.optional(v.record(v.string(), v.strictObject({ address: v.string(), port: uint16 }))),
  enableTagOverride: flag,
  replicate: flag,
  checks: v.optional(v.pipe(v.array(v.unknown()), v.maxLength(64))),
}

const CHECK = v.strictObject(CHECK_FIELDS)
const SERVICE = v.strictObject(SERVICE_FIELDS)
const OPTIONS = v.object({
  services: v.optional(v.array(v.unknown())),
  checks: v.optional(v.array(v.unknown())),
  scriptChecks: v.optional(v.picklist(['off', 'local', 'all'])),
  checkTls: v.optional(v.strictObject({ cert: v.string(), key: v.string() })),
  checkUpdateIntervalMs: duration,
  nodeMeta: SERVICE_FIELDS['meta'] as v.GenericSchema,
})

/** Throws `ERR_BAD_OPTION`. */
export function reject(message: string): never {
  throw new HearsayError('ERR_BAD_OPTION', message)
}

function parse<T>(schema: v.GenericSchema, input: T, what: string): T {
  try {
    return validate(schema, input) as T
  } catch (error) {
    return reject(`Invalid ${what}: ${errorMessage(error).replace(/^the body: /, '')}`)
  }
}

/** Validates a service and its checks, and fills in the defaults. @throws {HearsayError} `ERR_BAD_OPTION` */
export function toService(definition: ServiceDefinition): { service: LocalService; checks: Check[] } {
  const {
    name,
    id: given,
    address = '',
    port = 0,
    meta = {},
    checks = [],
    ...rest
  } = parse(SERVICE, definition, 'service')
  const { tags = [], weights = { passing: 1, warning: 1 }, enableTagOverride = false } = rest
  if (!name) reject('Missing service name')
  if (['0.0.0.0', '::', '[::]'].includes(address)) reject('Invalid service address')
  if (weights.passing === 0) reject('Invalid Weights: Passing must be greater than 0')
  checkMeta(meta, 'Service')
  const id = given || name
  const family = isIP(address)
  const own = family === 0 ? {} : { [`lan_ipv${family}`]: { address, port }, [`wan_ipv${family}`]: { address, port } }
  const taggedAddresses = { ...own, ...rest.taggedAddresses }
  const replicate = rest.replicate === true || parseBoolean(meta['hearsay-replicate'] ?? '') === true
  return {
    service: { name, id, address, port, tags, meta, weights, taggedAddresses, enableTagOverride, replicate },
    checks: checks.map((check, index) => {
      const defaults = {
        id: `service:${id}${checks.length > 1 ? `:${index + 1}` : ''}`,
        name: `Service '${name}' check`,
      }
      return { ...toCheck(check, defaults), serviceId: id }
    }),
  }
}

/** Validates a check, and fills in the defaults. @throws {HearsayError} `ERR_BAD_OPTION` */
export function toCheck(definition: CheckDefinition, defaults?: { id: string; name: string }): Check {
  const check = parse(CHECK, definition, 'check')
  const name = check.name || defaults?.name || check.id || reject('Missing check name')
  const id = check.id || defaults?.id || name
  if (id === 'serfHealth' || isMaintenance(id)) reject(`Invalid check: the ID "${id}" is reserved`)
  if ((check.failuresBeforeWarning ?? 0) > Math.max(1, check.failuresBeforeCritical ?? 0))
    reject("Invalid check: FailuresBeforeWarning can't be higher than FailuresBeforeCritical")
  try {
    checkTarget(check)
    return { ...check, id, name, serviceId: check.serviceId ?? '', type: typeOf(check) }
  } catch (error) {
    return reject(`Invalid check: ${errorMessage(error)}`)
  }
}

/** Returns the check that puts a service in maintenance mode. If `serviceId` is `''`, the check is for the node. */
export function maintenanceCheck(serviceId: string, reason?: string): Check {
  const [id, scope] = serviceId ? [SERVICE_MAINTENANCE + serviceId, 'Service'] : [NODE_MAINTENANCE, 'Node']
  const fallback = `Maintenance mode is enabled for this ${scope.toLowerCase()}, but no reason was provided. This is a default message.`
  return { id, name: `${scope} Maintenance Mode`, serviceId, notes: reason || fallback, type: 'maintenance' }
}

/** Returns whether a check id stands for maintenance mode. */
export function isMaintenance(id: string): boolean {
  return id === NODE_MAINTENANCE || id.startsWith(SERVICE_MAINTENANCE)
}

function typeOf({ http, tcp, grpc, args, ttlMs, aliasService, aliasNode, intervalMs }: CheckDefinition): Check['type'] {
  const targets = { http, tcp, grpc, script: args, alias: aliasService || aliasNode }
  const [type = 'ttl', other] = (Object.keys(targets) as (keyof typeof targets)[]).filter((key) => targets[key])
  if (intervalMs && ttlMs) reject('Interval and TTL cannot both be specified')
  if (other !== undefined) reject(`a check cannot be of both types ${type} and ${other}: define two checks`)
  if (type === 'ttl' && !ttlMs) reject('TTL must be > 0 for TTL checks')
  if (type === 'alias' && ttlMs) reject('TTL must be not be set for Alias checks')
  if (type !== 'ttl' && type !== 'alias' && !intervalMs) reject('Interval must be > 0 for Script, HTTP, or TCP checks')
  return type
}

function checkTarget({ http, tcp, grpc, headers = {}, body, args }: CheckDefinition): void {
  if (Buffer.byteLength(JSON.stringify([http, tcp, grpc, headers, body, args])) > 16_384)
    reject('its target, headers, body and arguments may have 16 KiB in total')
  if (http && !(URL.canParse(http) && /^https?:\/\//i.test(http))) reject('HTTP must be an http:// or https:// URL')
  if (tcp && splitTarget(tcp) === undefined) reject(`TCP is "${tcp}", but must be HOST:PORT`)
  if (grpc && splitTarget(grpc) === undefined) reject(`GRPC is "${grpc}", but must be HOST:PORT[/SERVICE]`)
  for (const [name, values] of Object.entries(headers)) {
    validateHeaderName(name)
    for (const value of values) validateHeaderValue(name, value)
  }
}

/** Parses `host:port/path`, in which the host and the path are optional. */
export function splitTarget(target: string): { host: string; port: number; path: string } | undefined {
  const [, ipv6, host, port, path = ''] = /^(?:\[([^\]]+)\]|([^:/\s]*)):(\d{1,5})(?:\/(.*))?$/.exec(target) ?? []
  return Number(port) <= 65_535 ? { host: ipv6 || host || 'localhost', port: Number(port), path } : undefined
}

/** Applies Consul's rules for metadata. @throws {HearsayError} `ERR_BAD_OPTION` */
function checkMeta(meta: Readonly<Record<string, string>>, owner: 'Service' | 'Node'): void {
  const pairs = Object.entries(meta)
  if (pairs.length > 64) reject(`Invalid ${owner} Meta: Node metadata cannot contain more than 64 key/value pairs`)
  for (const [key, value] of pairs) {
    const problem = metaProblem(key, value)
    if (problem) reject(`Invalid ${owner} Meta: Couldn't load metadata pair ('${key}', '${value}'): ${problem}`)
  }
}

function metaProblem(key: string, value: string): string | undefined {
  if (key === '') return 'Key cannot be blank'
  if (!/^[\w-]+$/.test(key)) return 'Key contains invalid characters'
  if (key.length > 128) return 'Key is too long (limit: 128 characters)'
  if (key.startsWith('consul-')) return "Key prefix 'consul-' is reserved for internal use"
  return utf8Length(value) > 512 ? 'Value is too long (limit: 512 characters)' : undefined
}

/** Validates the agent's options, and returns the services and checks in them. @throws {HearsayError} `ERR_BAD_OPTION` */
export function toDefinitions(options: ServiceOptions): Definitions {
  parse(OPTIONS, options, 'option')
  checkMeta(options.nodeMeta ?? {}, 'Node')
  const defined = (options.services ?? []).map(toService)
  const services = defined.map(({ service }) => service)
  const checks = [...defined.flatMap((entry) => entry.checks), ...(options.checks ?? []).map((check) => toCheck(check))]
  const serviceIds = uniqueIds(services, 'services')
  uniqueIds(checks, 'checks')
  for (const check of checks) assertRunnable(check, serviceIds.has(check.serviceId), options.scriptChecks)
  return { services, checks }
}

/** @throws {HearsayError} `ERR_BAD_OPTION` if a configured check lacks its service, or may not run its program. */
export function assertRunnable({ id, serviceId, type }: Check, hasService: boolean, scriptChecks = 'off'): void {
  if (serviceId && !hasService) reject(`check "${id}" belongs to the unknown service "${serviceId}"`)
  if (type === 'script' && scriptChecks === 'off')
    reject(`check "${id}" runs a program, but script checks are off: set scriptChecks to "local"`)
}

/** @throws {HearsayError} `ERR_BAD_OPTION` if two items have the same id. */
export function uniqueIds(items: readonly { readonly id: string }[], what: string): ReadonlySet<string> {
  const ids = new Set<string>()
  for (const { id } of items) {
    if (ids.has(id)) reject(`two ${what} have the ID "${id}": give each its own`)
    ids.add(id)
  }
  return ids
}
