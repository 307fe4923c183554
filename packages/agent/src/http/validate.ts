import { didYouMean } from 'hearsay-common'
import * as v from 'valibot'
import { RequestError } from './request-error.ts'

/**
 * At most this many characters of client input are quoted in an error message or used for a "did you mean" suggestion.
 */
const MAX_QUOTED = 64

/** Validates a request body or query string. @throws {RequestError} 400, naming the invalid field. */
export function validate<T>(schema: v.GenericSchema<unknown, T>, input: unknown): T {
  const fields = 'entries' in schema ? Object.keys(schema.entries as object) : []
  const result = v.safeParse(schema, input ?? {}, { message: (issue) => describe(issue, fields) })
  if (result.success) return result.output
  const issue = result.issues.find(isUnknownField) ?? result.issues[0] // a misspelled field is also a missing one
  const path = v.getDotPath(issue)?.slice(0, MAX_QUOTED) ?? 'the body'
  throw new RequestError(400, 'ERR_BAD_REQUEST', `${path}: ${issue.message}`)
}

function isUnknownField({ type, expected }: v.GenericIssue): boolean {
  return type === 'strict_object' && expected === 'never'
}

/** Returns the default error message for a validation issue. Used if the schema has no custom message. */
function describe(issue: v.GenericIssue, fields: readonly string[]): string {
  const { type, input, expected, requirement } = issue
  if (isUnknownField(issue)) return describeUnknownField(String(input), fields)
  const limit = String(requirement)
  const unit = Array.isArray(input) ? 'items' : 'characters'
  switch (type) {
    case 'strict_object':
      return expected === 'Object' ? `must be a JSON object, but is ${quote(input)}` : 'missing; this field is required'
    case 'to_number':
      return 'must be a number'
    case 'min_length':
      return requirement === 1 ? 'must not be empty' : `must have at least ${limit} ${unit}`
    case 'max_length':
      return `must have at most ${limit} ${unit}, but has ${issue.received}`
    default:
      return `must be ${requirementOf(issue)}, but is ${quote(input)}`
  }
}

function describeUnknownField(name: string, fields: readonly string[]): string {
  if (fields.length === 0) return 'unknown field; this request has no fields'
  return `unknown field${didYouMean(name.slice(0, MAX_QUOTED), fields, '.')} Valid fields: ${fields.join(', ')}`
}

function requirementOf({ type, expected, requirement }: v.GenericIssue): string {
  switch (type) {
    case 'array':
      return 'an array'
    case 'boolean':
      return 'true or false'
    case 'integer':
    case 'safe_integer':
      return 'an integer'
    case 'min_value':
      return `at least ${String(requirement)}`
    case 'max_value':
      return `at most ${String(requirement)}`
    case 'picklist':
      return `one of ${expected?.replaceAll(/[()]/g, '').replaceAll(' | ', ', ')}`
    default:
      return `a ${type}`
  }
}

function quote(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value.slice(0, MAX_QUOTED))
  if (Array.isArray(value)) return 'an array'
  return typeof value === 'object' && value !== null ? 'an object' : String(value)
}
