/** Returns the named items, or all if there are no names. */
export function select<T>(all: readonly T[], nameOf: (item: T) => string, names: readonly string[]): readonly T[] {
  const known = all.map(nameOf)
  const unknown = names.find((name) => !known.includes(name))
  if (unknown !== undefined) throw new Error(`unknown name "${unknown}": choose from ${known.join(', ')}`)
  return names.length === 0 ? all : all.filter((item) => names.includes(nameOf(item)))
}
