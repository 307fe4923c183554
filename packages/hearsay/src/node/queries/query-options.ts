import type { QueryFilter, TagFilter } from '../../protocols/membership/serf/messages.ts'
import { HearsayError } from '../errors.ts'
import type { QueryOptions } from './query-api.ts'
import { assertCheap, matchesExpression } from './tag-expression.ts'

/** What Serf's agents answer by themselves, and do not show to applications. */
const SERF_PREFIX = '_serf_'
/** What hearsay's nodes answer by themselves; Serf's agents do not know it. */
const OWN_PREFIX = '_hearsay_'
/** The one of these that anybody may ask: who has it says so, and nothing else. */
export const PING: string = `${SERF_PREFIX}ping`
/** Who has not answered within an hour will not. */
const LONGEST_MS = 3_600_000

/** Whether a query is not for applications. */
export function isInternal(name: string): boolean {
  return name.startsWith(SERF_PREFIX) || name.startsWith(OWN_PREFIX)
}

/**
 * Checks what a user asks, before anything is sent.
 * @throws HearsayError ERR_BAD_OPTION, ERR_ABORTED
 */
export function checkQuery(
  name: string,
  payload: Uint8Array,
  { relay = 0, timeoutMs = 1, signal }: QueryOptions,
): void {
  if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', `query "${name}" was aborted before it began`)
  if (isInternal(name) && (name !== PING || payload.length > 0)) {
    const whose = `queries whose names begin with ${SERF_PREFIX} or ${OWN_PREFIX} are Serf's own and hearsay's`
    throw bad(`${whose}; only ${PING} may be asked, without payload`)
  }
  if (!Number.isInteger(relay) || relay < 0 || relay > 255) throw bad(`relay is ${relay}, but must be 0 to 255`)
  if (!(timeoutMs > 0 && timeoutMs <= LONGEST_MS)) {
    throw bad(`timeoutMs is ${timeoutMs}, but must be above 0 and at most ${LONGEST_MS}`)
  }
}

/** Whom a query is for, as it travels. @throws HearsayError ERR_BAD_OPTION for an expression that cannot be read */
export function filtersOf({ nodes, tags = {} }: QueryOptions): QueryFilter[] {
  const byTag = Object.entries(tags).map(([tag, expression]): TagFilter => ({ kind: 'tag', tag, expression }))
  orBad('tags', () => assertCheap(byTag))
  for (const { tag, expression } of byTag) {
    orBad(`tags.${tag}: "${expression}" is no expression of RE2`, () => matchesExpression(expression, ''))
  }
  return nodes === undefined ? byTag : [{ kind: 'nodes', nodes: [...nodes] }, ...byTag]
}

function orBad(what: string, check: () => void): void {
  try {
    check()
  } catch (error) {
    throw bad(`${what}: ${(error as Error).message}`)
  }
}

function bad(message: string): HearsayError {
  return new HearsayError('ERR_BAD_OPTION', message)
}
