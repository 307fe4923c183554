// @ts-check
// npm and pnpm install only the root of a Git repository, so the root is also a package, which holds all four.
import { readFileSync } from 'node:fs'
import { join, posix } from 'node:path'

/** The folders of the packages that the root offers as subpaths: `hearsay-extras/x` becomes `hearsay/extras/x`. */
export const NESTED = ['extras', 'agent', 'lab']
/** Where the script `prepare` puts those packages. */
export const NESTED_FOLDER = 'dist/nested'

/**
 * @typedef {string | { [condition: string]: Target }} Target
 * @typedef {Record<string, string>} Ranges
 * @typedef {{ name: string, version: string, exports: Record<string, Target>, main?: string, types?: string,
 *   typesVersions?: { '*': Record<string, string[]> }, dependencies?: Ranges, optionalDependencies?: Ranges,
 *   peerDependencies?: Ranges }} Manifest
 */

/**
 * Returns the fields of the root's package.json that follow from the manifests of the published packages.
 * @param {string} root - The repository root.
 * @returns {Record<string, unknown>}
 */
export function derivedFields(root) {
  /** @type {(folder: string) => Manifest} */
  const read = (folder) => JSON.parse(readFileSync(join(root, 'packages', folder, 'package.json'), 'utf8'))
  const library = { ...read('hearsay'), prefix: '.', folder: 'packages/hearsay' }
  const all = [library, ...NESTED.map((name) => ({ ...read(name), prefix: name, folder: `${NESTED_FOLDER}/${name}` }))]
  const peers = library.peerDependencies ?? {}
  // An adapter must load the application's copy of a package that the agent needs too, so the wider range applies.
  const dependencies = Object.fromEntries(
    all
      .flatMap((one) => Object.entries(one.dependencies ?? {}))
      .filter(([name]) => !all.some((one) => one.name === name))
      .map(([name, range]) => [name, peers[name] ?? range])
      .toSorted(([a = ''], [b = '']) => a.localeCompare(b, 'en')),
  )
  const optionalPeers = Object.entries(peers).filter(([name]) => !(name in dependencies))
  const targets = all.flatMap(({ exports, prefix, folder }) =>
    Object.entries(exports)
      .filter(([subpath]) => subpath !== './package.json')
      .map(([subpath, target]) => [`./${posix.join(prefix, subpath)}`.replace(/\/\.$/, ''), move(target, folder)]),
  )
  // For the module resolution "node10", which ignores `exports`.
  const declarations = all.flatMap(({ types, typesVersions, prefix, folder }) =>
    Object.entries({ ...(types !== undefined && prefix !== '.' && { '.': [types] }), ...typesVersions?.['*'] }).map(
      ([subpath, files]) => [posix.join(prefix, subpath), files.map((file) => move(file, folder))],
    ),
  )
  return {
    version: library.version,
    dependencies,
    optionalDependencies: library.optionalDependencies,
    peerDependencies: Object.fromEntries(optionalPeers),
    peerDependenciesMeta: Object.fromEntries(optionalPeers.map(([name]) => [name, { optional: true }])),
    main: move(library.main ?? '', library.folder),
    types: move(library.types ?? '', library.folder),
    exports: {
      ...Object.fromEntries(targets),
      './package.json': './package.json',
    },
    typesVersions: { '*': Object.fromEntries(declarations) },
  }
}

/**
 * Makes the paths of a package in `folder` relative to the root.
 * @param {Target} target
 * @param {string} folder
 * @returns {Target}
 */
function move(target, folder) {
  if (typeof target === 'string') return `./${posix.join(folder, target)}`
  return Object.fromEntries(Object.entries(target).map(([condition, inner]) => [condition, move(inner, folder)]))
}
