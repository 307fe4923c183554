/** Tests whether a decoded value from another member has the expected type and size. */
export type Shape = (value: unknown) => boolean

/** A non-negative safe integer. */
export const isCount: Shape = (value) => Number.isSafeInteger(value) && (value as number) >= 0
/** A boolean. */
export const isFlag: Shape = (value) => typeof value === 'boolean'

/** A number from 0 to `max`. */
export function numberUpTo(max: number): Shape {
  return (value) => typeof value === 'number' && value >= 0 && value <= max
}

/** A string of at most `maxLength` characters. */
export function textUpTo(maxLength: number): Shape {
  return (value) => typeof value === 'string' && value.length <= maxLength
}

/** An array of at most `maxLength` items. */
export function arrayOf(item: Shape, maxLength: number): Shape {
  return (value) => Array.isArray(value) && value.length <= maxLength && value.every(item)
}

/** An object with these fields. Further fields are allowed, because a newer version may add some. */
export function objectOf(fields: Readonly<Record<string, Shape>>): Shape {
  const entries = Object.entries(fields)
  return (value) =>
    typeof value === 'object' && value !== null && entries.every(([name, test]) => test(Reflect.get(value, name)))
}

/** A value that may be undefined. */
export function orUndefined(shape: Shape): Shape {
  return (value) => value === undefined || shape(value)
}
