import { object } from 'hearsay-common'

/** Validates one field. Throws a RangeError whose message starts with the field's path. */
export type FieldCheck = (value: unknown, field: string) => void

/** The validator of an optional field. */
export interface Optional {
  readonly optional: FieldCheck
}

/** Validators by field name. */
export type FieldChecks = Readonly<Record<string, FieldCheck | Optional>>

/**
 * Validates every field of an untrusted object and rejects unknown fields.
 *
 * @param description - Describes the object in error messages, such as "a crash".
 * @throws {RangeError} If a field is invalid or unknown. The message starts with the field's path.
 */
export function checkFields(
  value: unknown,
  checks: FieldChecks,
  field: string,
  description: string,
): Readonly<Record<string, unknown>> {
  const fields = object(value, field)
  for (const [name, check] of Object.entries(checks)) checkField(fields[name], check, `${field}.${name}`)
  for (const name of Object.keys(fields)) {
    if (!Object.hasOwn(checks, name)) throw new RangeError(`${field}.${name}: unknown field for ${description}`)
  }
  return fields
}

function checkField(value: unknown, check: FieldCheck | Optional, field: string): void {
  if (typeof check === 'function') check(value, field)
  else if (value !== undefined) check.optional(value, field)
}
