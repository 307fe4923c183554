/** Programs without type annotations. With `declaration: true`, they compile only if their inferred types are exported. */
import { readFileSync } from 'node:fs'
import { inProject } from '../../support/project.ts'

const { paths } = JSON.parse(readFileSync(inProject('tsconfig.json'), 'utf8')).compilerOptions

/** Makes the compiler name the type of each property, and the result of each method, apart from those of `EventEmitter`. */
const RESULTS = `declare function results<T>(value: T): {
  [K in keyof T as Exclude<K, keyof NodeJS.EventEmitter>]: T[K] extends (...args: never) => infer R ? Awaited<R> : T[K]
}`

const HANDLES = 'aggregate cache catalog crdt quorum ring shardedMap singleton store topic'.split(' ')

/** Exports a node with every plugin, its handles, and the results of their methods. */
export const NODE_PROGRAM: string = `${RESULTS}
import { createNode } from 'hearsay'
import { cache, catalog, crdt, embeddedStore, federation, payloads, ring, shardedMap, singleton, store, witness } from 'hearsay/plugins'
import { virtualNetwork } from 'hearsay/testing'
const plugins = [cache(), catalog(), crdt(), embeddedStore({ server: 'a' }), federation(), payloads(), ring(), shardedMap(), singleton(), store(), witness()]
export const start = () => createNode({ plugins })
export const simulate = () => virtualNetwork().createNode({ plugins })
export const network = results(virtualNetwork())
declare const node: Awaited<ReturnType<typeof start>>
export const handles = results(node)
${HANDLES.map((name) => `export const ${name}Results = results(handles.${name})`).join('\n')}`

/** For each stable entry point, a program that exports the results of its functions. */
export const ENTRY_POINT_PROGRAMS: readonly (readonly [specifier: string, text: string])[] = Object.keys(paths)
  .filter((specifier) => !/\/internal|\/unstable|-common/.test(specifier))
  .map((specifier) => [specifier, `${RESULTS}\nimport * as api from '${specifier}'\nexport const all = results(api)`])
