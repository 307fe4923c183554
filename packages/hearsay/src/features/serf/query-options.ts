import { badOption, checkOptionTypes, checkString, HearsayError, type OptionTypes } from 'hearsay-common'
import type { QueryFilter, TagFilter } from '../../membership/serf/messages.ts'
import { MAX_QUERY_TIMEOUT_MS } from '../../membership/serf/queries.ts'
import type { QueryOptions } from './query-api.ts'
import { compileExpression } from './re2.ts'
import { assertWithinStepLimit } from './tag-expression.ts'

/** The prefix of Serf's internal queries, which applications do not see. */
const SERF_PREFIX = '_serf_'
/** The prefix of hearsay's internal queries. Serf agents do not recognize it. */
const HEARSAY_PREFIX = '_hearsay_'
/** The only internal query that applications may send. Members acknowledge it and send no response. */
export const PING: string = `${SERF_PREFIX}ping`
const OPTION_TYPES: OptionTypes<QueryOptions> = {
  nodes: ['array'],
  tags: ['object'],
  ack: ['boolean'],
  relay: ['number'],
  timeoutMs: ['number'],
  signal: ['object'],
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
  validateQueryOptions(checkString('a query name', name), options)
  if (isInternal(name) && (name !== PING || payload.length > 0)) {
    const reason = `query names that start with ${SERF_PREFIX} or ${HEARSAY_PREFIX} are reserved`
    throw badOption(`${reason}; only ${PING} may be sent, without a payload`)
  }
}

/** @throws {HearsayError} `ERR_BAD_OPTION`, or `ERR_ABORTED` if the signal is already aborted. */
export function validateQueryOptions(name: string, options: QueryOptions): void {
  checkOptionTypes(options, OPTION_TYPES)
  const { relay = 0, timeoutMs = 1, signal, nodes = [], tags = {} } = options
  if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', `query "${name}" was aborted before it was sent`)
  for (const node of nodes) checkString('each of nodes', node)
  for (const [tag, expression] of Object.entries(tags)) checkString(`tags.${tag}`, expression)
  if (!Number.isInteger(relay) || relay < 0 || relay > 255) throw badOption(`relay is ${relay}, but must be 0 to 255`)
  if (!(timeoutMs > 0 && timeoutMs <= MAX_QUERY_TIMEOUT_MS)) {
    throw badOption(`timeoutMs is ${timeoutMs}, but must be above 0 and at most ${MAX_QUERY_TIMEOUT_MS}`)
  }
}

/**
 * Converts query options to wire filters.
 * @throws {HearsayError} `ERR_BAD_OPTION` for an invalid expression.
 */
export function toQueryFilters({ nodes, tags = {} }: QueryOptions): QueryFilter[] {
  const byTag = Object.entries(tags).map(([tag, expression]): TagFilter => ({ kind: 'tag', tag, expression }))
  validateOption('tags', () => assertWithinStepLimit(byTag))
  for (const { tag, expression } of byTag) {
    validateOption(`tags.${tag}: "${expression}" is not a valid RE2 expression`, () => compileExpression(expression))
  }
  return nodes === undefined ? byTag : [{ kind: 'nodes', nodes: [...nodes] }, ...byTag]
}

function validateOption(label: string, check: () => void): void {
  try {
    check()
  } catch (error) {
    throw badOption(`${label}: ${(error as Error).message}`)
  }
}
