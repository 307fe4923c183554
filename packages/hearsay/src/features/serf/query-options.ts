import {
  badOption,
  checkOptions,
  checkEncodable,
  HearsayError,
  integers,
  positiveNumbers,
  type Rules,
  SIGNAL,
  STRING_RECORD,
  STRINGS,
} from 'hearsay-common'
import type { QueryFilter, TagFilter } from '../../membership/serf/messages.ts'
import { MAX_QUERY_TIMEOUT_MS } from '../../membership/serf/queries.ts'
import { matchesFilters } from '../../membership/serf/query-filter.ts'
import type { Member } from '../../node/api.ts'
import type { QueryOptions } from './query-api.ts'
import { compileTagFilters } from './tag-expression.ts'

/** The prefix of Serf's internal queries, which applications do not see. */
const SERF_PREFIX = '_serf_'
/** The prefix of hearsay's internal queries. Serf agents do not recognize it. */
const HEARSAY_PREFIX = '_hearsay_'
/** The only internal query that applications may send. Members acknowledge it and send no response. */
export const PING: string = `${SERF_PREFIX}ping`
const OPTION_RULES: Rules<QueryOptions> = {
  nodes: STRINGS,
  tags: STRING_RECORD,
  ack: 'boolean',
  relay: integers(0, 255),
  timeoutMs: positiveNumbers(MAX_QUERY_TIMEOUT_MS),
  signal: SIGNAL,
}

/** Returns whether a query name is reserved for internal use. */
export function isInternal(name: string): boolean {
  return name.startsWith(SERF_PREFIX) || name.startsWith(HEARSAY_PREFIX)
}

/**
 * Validates an application query before it is sent.
 * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_ABORTED`.
 */
export function validateQuery(name: string, payload: Uint8Array, options: QueryOptions): void {
  validateQueryOptions(checkEncodable('a query name', name), options)
  if (isInternal(name) && (name !== PING || payload.length > 0)) {
    const reason = `query names that start with ${SERF_PREFIX} or ${HEARSAY_PREFIX} are reserved`
    throw badOption(`${reason}; only ${PING} may be sent, without a payload`)
  }
}

/** @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid; `ERR_ABORTED` if the signal is already aborted. */
export function validateQueryOptions(name: string, options: QueryOptions): void {
  const { signal } = checkOptions(options, OPTION_RULES)
  if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', `query "${name}" was aborted before it was sent`)
}

/** Converts query options to wire filters. */
export function toQueryFilters({ nodes, tags = {} }: QueryOptions): QueryFilter[] {
  const byTag = Object.entries(tags).map(([tag, expression]): TagFilter => ({ kind: 'tag', tag, expression }))
  return nodes === undefined ? byTag : [{ kind: 'nodes', nodes: [...nodes] }, ...byTag]
}

/**
 * Returns the names of the members that match a query's filters.
 * @throws {HearsayError} `ERR_BAD_OPTION` if an expression is invalid or too expensive.
 */
export function selectRecipients(members: readonly Member[], filters: readonly QueryFilter[]): string[] {
  try {
    const matches = compileTagFilters(filters.filter((filter) => filter.kind === 'tag'))
    return members
      .filter(({ name, tags }) => matchesFilters(filters, name, () => matches(tags)))
      .map(({ name }) => name)
  } catch (error) {
    throw badOption(`${error instanceof RangeError ? 'tags: ' : ''}${(error as Error).message}`)
  }
}
