import { badOption, checkDelay, checkOptionTypes, checkString, checkText, type OptionTypes } from 'hearsay-common'
import { DATACENTER_NAME } from '../catalog/index.ts'
import type { FederatedQuery, FederationCallOptions, FederationOptions } from './api.ts'
import type { Timing } from './mirror.ts'

/** The types of {@link FederationCallOptions}. */
export const CALL_TYPES: OptionTypes<FederationCallOptions> = { timeoutMs: ['number'], signal: ['object'] }

const QUERY_TYPES: OptionTypes<FederatedQuery> = {
  datacenter: ['string'],
  failover: ['number', 'array'],
  tags: ['array'],
  passing: ['boolean'],
  signal: ['object'],
}

/** Validates the plugin's options. @throws {HearsayError} `ERR_BAD_OPTION` */
export function timingOf(options: FederationOptions): Timing {
  checkOptionTypes(options, { wan: ['object'], expireAfterMs: ['number'] })
  const { wan, expireAfterMs = 300_000 } = options
  if (wan !== undefined && (typeof wan.request !== 'function' || typeof wan.members !== 'function'))
    throw badOption('option "wan" must be a node: pass the result of "await createNode({ profile: \'wan\' })"')
  if (!(expireAfterMs >= 1000)) throw badOption(`expireAfterMs is ${expireAfterMs}, but must be at least 1000`)
  const staleAfterMs = Math.min(15_000, expireAfterMs / 2)
  return { expireAfterMs, staleAfterMs, waitMs: staleAfterMs / 3 }
}

/** Validates options that have a `timeoutMs`, and returns it. @throws {HearsayError} `ERR_BAD_OPTION` */
export function timeoutOf<Options extends FederationCallOptions>(
  options: Options,
  types: OptionTypes<Options>,
): number {
  checkOptionTypes(options, types)
  checkDelay('timeoutMs', options.timeoutMs)
  return options.timeoutMs ?? 10_000
}

/** @throws {HearsayError} `ERR_BAD_OPTION` */
export function checkDatacenter(name: string): void {
  if (!DATACENTER_NAME.test(checkString('a datacenter name', name)))
    throw badOption('a datacenter name must have 1 to 63 lowercase letters, digits, "-" and "_"')
}

/** Validates a query, and returns its timeout. @throws {HearsayError} `ERR_BAD_OPTION` */
export function checkQuery(name: string, query: FederatedQuery & FederationCallOptions, hasTimeout: boolean): number {
  checkText('service name', name, 255)
  const timeoutMs = timeoutOf<FederatedQuery>(query, hasTimeout ? { ...QUERY_TYPES, ...CALL_TYPES } : QUERY_TYPES)
  const { datacenter, failover = 0, tags = [] } = query
  if (datacenter !== undefined) checkDatacenter(datacenter)
  if (datacenter !== undefined && query.failover !== undefined) throw badOption('use either "datacenter" or "failover"')
  if (typeof failover !== 'number') for (const other of failover) checkDatacenter(other)
  else if (!(Number.isInteger(failover) && failover >= 0))
    throw badOption(`failover is ${failover}, but must be a number of datacenters or a list of their names`)
  for (const tag of tags) checkString('a tag', tag)
  return timeoutMs
}
