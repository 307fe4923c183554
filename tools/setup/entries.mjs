import { at, readIfExists } from './root.mjs'

/**
 * The source file behind each package export, by import specifier. The `paths` of tsconfig.json are the only list:
 * the compiler, the tests and the build all read it.
 * @type {Readonly<Record<string, string>>}
 */
export const EXPORTS = Object.fromEntries(
  Object.entries(JSON.parse(readIfExists(at('tsconfig.json'))).compilerOptions.paths).map(([name, [file]]) => [
    name,
    at(file),
  ]),
)

/** Returns the entry points of a package by output name: `hearsay` is `index`, and `hearsay/a/b` is `a-b`. */
export function entriesOf(packageName) {
  const entries = {}
  for (const [specifier, file] of Object.entries(EXPORTS)) {
    const [name, ...subpath] = specifier.split('/')
    if (name === packageName) entries[subpath.join('-') || 'index'] = file
  }
  return entries
}
