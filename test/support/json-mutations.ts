/** A response as a newer agent could send it. */
export interface Mutation {
  /** For example `members.*.status: unknown`. */
  readonly label: string
  /** Whether the compatibility policy allows this change, so that a client must show everything else as before. */
  readonly isCompatible: boolean
  readonly json: string
}

/** Unknown, and also a property of every object that is used as a lookup table. */
const UNKNOWN = 'constructor'

/**
 * Returns every variant of a JSON object in which one field is missing, is null or has an unknown string, and one in
 * which every object has a further field. A field of the elements of an array changes in all of them.
 */
export function mutationsOf(response: unknown): Mutation[] {
  const fields = new Map<string, unknown>()
  const rewrite = (change: (path: string, value: unknown) => unknown, value = response, path = ''): unknown => {
    const visit = (key: string, child: unknown): unknown =>
      rewrite(change, change(path + key, child) ?? null, `${path}${key}.`)
    if (Array.isArray(value)) return value.map((child) => visit('*', child))
    if (typeof value !== 'object' || value === null) return value
    const kept = Object.entries(value).filter(([key, child]) => change(path + key, child) !== undefined)
    return Object.fromEntries(kept.map(([key, child]) => [key, visit(key, child)]))
  }
  rewrite((path, value) => {
    fields.set(path, fields.get(path) ?? value)
    return value
  })
  const set = (field: string, kind: string, next: unknown): Mutation => ({
    label: `${field}: ${kind}`,
    isCompatible: next === UNKNOWN,
    json: JSON.stringify(rewrite((path, value) => (path === field ? next : value))),
  })
  const addField = (_key: string, value: unknown): unknown =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? { ...value, newField: Object.values(value)[0] }
      : value
  return [
    { label: 'further fields', isCompatible: true, json: JSON.stringify(response, addField) },
    ...[...fields].flatMap(([field, value]) => [
      ...(field.endsWith('*') ? [] : [set(field, 'missing', undefined), set(field, 'null', null)]),
      ...(typeof value === 'string' ? [set(field, 'unknown', UNKNOWN)] : []),
    ]),
  ]
}
