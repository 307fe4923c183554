import { parseGoDuration } from 'hearsay-common'
import { ConsulError, type ConsulRequest } from './route.ts'

type HasQuery = Pick<ConsulRequest, 'query'>

const MAX_UINT64 = 0xffff_ffff_ffff_ffffn

/**
 * Reads a boolean parameter such as `?passing`. A parameter without a value counts as true. If only the parameter's
 * presence matters, as with `?recurse`, use `query.has()` instead.
 *
 * @throws ConsulError 400 for a value that Go's `ParseBool` rejects.
 */
export function booleanParam({ query }: HasQuery, name: string): boolean {
  const text = query.get(name)
  if (text === null || /^(?:0|f|F|false|False|FALSE)$/.test(text)) return false
  if (/^(?:|1|t|T|true|True|TRUE)$/.test(text)) return true
  throw new ConsulError(400, `Invalid value for ?${name}`)
}

/** Reads a uint64 query parameter. Returns undefined if the parameter is missing or empty. @throws ConsulError 400 */
export function uint64Param({ query }: HasQuery, name: string, message = `Invalid ${name}`): bigint | undefined {
  const text = query.get(name)
  if (text === null || text === '') return undefined
  if (/^\d{1,20}$/.test(text) && BigInt(text) <= MAX_UINT64) return BigInt(text)
  throw new ConsulError(400, message)
}

/**
 * Reads `?index`, which is 0 if it is missing. Lua adds an exponent to an index of over 14 digits, such as one from an
 * earlier version. That form is accepted, because a client that is refused never learns the current index.
 *
 * @throws ConsulError 400
 */
export function indexParam(request: HasQuery): bigint {
  const text = request.query.get('index')?.replace(' ', '+') ?? '' // an unescaped plus sign arrives as a space
  return /^[1-9](?:\.\d+)?e\+1[4-9]$/.test(text)
    ? BigInt(Math.round(Number(text)))
    : (uint64Param(request, 'index') ?? 0n)
}

/**
 * Parses a query parameter as a Go duration, and returns milliseconds. Returns undefined if the parameter is missing or
 * empty. @throws ConsulError 400
 */
export function durationParam({ query }: HasQuery, name: string, message = `Invalid ${name}`): number | undefined {
  const text = query.get(name)
  if (text === null || text === '') return undefined
  const ms = parseGoDuration(text)
  if (ms === undefined) throw new ConsulError(400, message)
  return ms
}

/**
 * Returns the part of the path after the route's prefix. @throws ConsulError 400, "Missing <what>", if that part is
 * empty.
 */
export function requireRest({ rest }: Pick<ConsulRequest, 'rest'>, what: string): string {
  if (rest === '') throw new ConsulError(400, `Missing ${what}`)
  return rest
}

/** Returns whether `text` has the UUID format that Consul uses for session, node and event ids. */
export function isUuid(text: string): boolean {
  return /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text)
}

/** Returns whether the request has `?consistent`. @throws ConsulError 400 if it also has `?stale` or `?cached`. */
export function isConsistentRead({ query }: HasQuery): boolean {
  if (!query.has('consistent')) return false
  const conflict = ['stale', 'cached'].find((name) => query.has(name))
  if (conflict === undefined) return true
  throw new ConsulError(400, `Cannot specify ?${conflict} with ?consistent, conflicting semantics.`)
}
