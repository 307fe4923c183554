import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, isAbsolute, join, relative } from 'node:path'
import { decode, encode } from '@jridgewell/sourcemap-codec'
import { rolldown } from 'rolldown'
import { buildWeb } from './build-web.mjs'
import { runChild } from './child.mjs'
import { EXPORTS, entriesOf } from './entries.mjs'
import { withLock } from './lock.mjs'
import { log } from './log.mjs'
import { at, hashFiles, listFiles, ROOT, readIfExists, replaceFile } from './root.mjs'

const PACKAGE_SOURCES = ['common', 'hearsay', 'extras', 'agent', 'lab'].map((folder) => `packages/${folder}/src`)
const BUILD_INPUTS = [
  'package-lock.json',
  'tsconfig.json',
  'tsconfig.dist.json',
  'tools/setup/build.mjs',
  'tools/setup/build-web.mjs',
]
/** Where tsconfig.dist.json writes the declarations of all packages. */
const DECLARATIONS = at('node_modules/.cache/hearsay/types')
/** The entry points whose types the other entry points use. */
const TYPE_ENTRIES = ['hearsay', 'hearsay/plugins', 'hearsay/plugin-api', 'hearsay/core']
/** To name an inferred type, the compiler looks only in the entry points that the application has loaded. */
const SIBLINGS = TYPE_ENTRIES.map((specifier) => `import type {} from '${specifier}'\n`).join('')
/** Private, and bundled into every package. */
const COMMON = 'hearsay-common'
const ERROR_CLASSES = at('packages/common/src/error-classes.ts')
/** Bundled into the extras, which need only this small part of a package of 2 MB. */
const PROTOBUF_WIRE = '@bufbuild/protobuf/wire'
/** The library also runs in browsers, and passes through its users' bundlers, so `using` is compiled away. */
const TARGET = 'es2025'
const HASHES = '@noble/hashes'
/** Bundled into the programs, which use a tenth of it. The rest would stay in their memory. */
const VALIBOT = 'valibot'
/**
 * The programs that tests start are bundled, because loading hundreds of modules takes a second each time. The
 * exceptions are two classes, and two programs that load our sources with import(), which would run other bundles too.
 */
const TEST_PROGRAM = /^test\/.*(?<!\/child|maelstrom\/node|lab-coverage|fake-timers)-process\.ts$/

/** V8 keeps source text in memory, and one character such as "…" makes a whole file take two bytes per character. */
const ASCII_ONLY = {
  name: 'ascii-only',
  generateBundle(_options, files) {
    const escape = (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`
    for (const file of Object.values(files))
      if (file.type === 'chunk') file.code = file.code.replace(/[\u0080-\uffff]/g, escape)
  },
}

/**
 * An `import` of a built-in module reads all of its exports, which loads the lazy ones: `node:http` then loads all of
 * undici. This reads only the exports that are used. Each line stays in its place, so the source maps remain valid.
 */
const LAZY_BUILTINS = {
  name: 'lazy-builtins',
  generateBundle(_options, files) {
    const rewrite = (_line, whole, names, id) => {
      const bindings = [whole, names?.replaceAll(' as ', ': ')].filter(Boolean)
      return `const ${bindings.map((binding) => `${binding} = globalThis.process.getBuiltinModule(${id})`).join(', ')};`
    }
    for (const file of Object.values(files))
      if (file.type === 'chunk')
        file.code = file.code.replace(/^import ([\w$]+)?(?:, )?(\{.*\})? from ("node:[\w/]+");$/gm, rewrite)
  },
}

/** Bundled into the agent, because every command loads them. */
const COMMAND_PACKAGES = ['commander', 'picocolors']
/**
 * What nearly every command of the agent loads. Each group, with what it imports, becomes one file, because a file takes
 * longer to find and link than to compile. The first group is also part of the library, and is loaded before the others.
 */
const COMMAND_CHUNKS = Object.entries({
  base: /agent.src.(?:log.log-output|access.token(?:s|-files)|default-address|json-lines|version|cli.termination-signals)\.ts$|common.src.(?:text|parse)\.ts$/,
  cli: /agent.src.cli.(?:program|command-context|consul-options|print-or-watch|numbers|output.describe)\.ts$/,
}).map(([name, test], i) => ({ name, test, priority: 2 - i }))

/** The small, pure modules that every entry point of a library loads. They become one file for the same reason. */
const LIBRARY_CHUNKS = [{ name: 'base', test: /common.src.(?!node|settings)|hearsay.src.core./ }]

const TARGETS = {
  /** The four packages, as they are published. */
  packages: {
    folders: [...PACKAGE_SOURCES, 'packages/web/src'],
    inputs: /(?<!\.test|\.d)\.(?:tsx?|css|html|svg)$/,
    outputs: ['hearsay', 'extras', 'agent', 'lab'].map((folder) => `packages/${folder}/dist`),
    build: buildPackages,
  },
  /** One JavaScript file per source file, for the checks, benchmarks and child processes that Node runs directly. */
  scripts: {
    folders: [...PACKAGE_SOURCES, 'test', 'tools', 'bench', 'examples'],
    inputs: /(?<!\.test|\.d)\.ts$/,
    outputs: ['.build'],
    build: buildScripts,
  },
}

/**
 * Builds a target unless it is up to date. Types are not checked here; `npm run lint` does that.
 * @param {keyof typeof TARGETS} name
 */
export async function ensureBuilt(name) {
  const { folders, inputs, outputs, build } = TARGETS[name]
  await withLock(async () => {
    const sources = folders.flatMap(listFiles).filter((file) => inputs.test(file))
    const stamp = at('node_modules', `.hearsay-${name}-stamp`)
    const hash = hashFiles([...sources, ...BUILD_INPUTS])
    if (readIfExists(stamp) === hash && outputs.every((folder) => existsSync(at(folder)))) return
    log(`building the ${name}…`)
    rmSync(stamp, { force: true })
    await build(sources)
    replaceFile(stamp, hash)
  })
}

async function buildPackages(sources) {
  rmSync(DECLARATIONS, { recursive: true, force: true })
  const code = await runChild(process.execPath, [at('node_modules/typescript/bin/tsc'), '-p', 'tsconfig.dist.json'])
  if (code !== 0) throw new Error('the type declarations could not be generated; see the errors above')
  const { esm, cjs } = await buildLibrary('hearsay', 'hearsay', [HASHES], sources, {
    peers: at('packages/common/src/node/optional-dependency.ts'),
  })
  guardPeer(esm, cjs, { entry: 'opentelemetry', peer: '@opentelemetry/api', name: 'openTelemetry' })
  guardPeer(esm, cjs, {
    entry: 'prom-client',
    peer: 'prom-client',
    name: 'prometheus, registerMetrics',
    anyVersion: true,
  })
  guardPeer(esm, cjs, { entry: 'yjs', peer: 'yjs', name: 'YjsDocument' })
  guardPeer(esm, cjs, { entry: 'socket.io', peer: 'socket.io-adapter', name: 'createAdapter' })
  guardPeer(esm, cjs, { entry: 'express-session', peer: 'express-session', name: 'SessionStore' })
  guardPeer(esm, cjs, { entry: 'rate-limiter-flexible', peer: 'rate-limiter-flexible', name: 'RateLimiterHearsay' })
  await buildLibrary('extras', 'hearsay-extras', [PROTOBUF_WIRE], sources)
  await buildProgram('agent', 'hearsay-agent', sources, COMMAND_PACKAGES, COMMAND_CHUNKS)
  await buildProgram('lab', 'hearsay-lab', sources)
  await buildWeb()
}

/** ESM and CommonJS builds share one set of declarations, so that a type is the same type under both. */
async function buildLibrary(folder, packageName, bundled, sources, privateEntries = {}) {
  const entries = entriesOf(packageName)
  const input = { ...entries, ...privateEntries }
  const [esm, cjs] = ['esm', 'cjs'].map((format) => at('packages', folder, 'dist', format))
  const codeSplitting = { groups: LIBRARY_CHUNKS }
  await bundle(packageName, input, { dir: esm, format: 'esm', codeSplitting })
  // Jest cannot run import() without an experimental flag, so the CommonJS build loads optional peers with require().
  await bundle(packageName, input, {
    dir: cjs,
    format: 'cjs',
    codeSplitting,
    comments: false,
    minifyInternalExports: true,
    dynamicImportInCjs: false,
    sourcemap: false,
  })
  writeFileSync(join(cjs, 'package.json'), '{ "type": "commonjs" }\n')
  copyDeclarations(entries, cjs)
  for (const name of Object.keys(entries))
    writeFileSync(join(esm, `${name}.d.ts`), `${SIBLINGS}export * from '../cjs/${name}.js'\n`)
  writeNotices(folder, packageName, bundled)
  ignoreUnmappedSources(at('packages', folder, 'src'), esm, sources)
  return { esm, cjs }
}

/** The sources are published for the source maps, so the package leaves out those that no map refers to. */
function ignoreUnmappedSources(src, dir, sources) {
  const maps = readdirSync(dir).filter((name) => name.endsWith('.map'))
  const mapped = new Set(
    maps.flatMap((name) => JSON.parse(readFileSync(join(dir, name), 'utf8')).sources.map((path) => join(dir, path))),
  )
  const unmapped = sources.map((file) => at(file)).filter((file) => file.startsWith(src) && !mapped.has(file))
  writeFileSync(
    join(src, '.npmignore'),
    unmapped.map((file) => `/${relative(src, file).replaceAll('\\', '/')}\n`).join(''),
  )
}

/** Copies the licenses of the bundled code. */
function writeNotices(folder, packageName, bundled) {
  const read = (...path) => readFileSync(at('node_modules', ...path), 'utf8')
  const header = (name) =>
    /^(?:\/\/.*\n)+/.exec(read('@bufbuild/protobuf/dist/esm/wire', name))[0].replace(/^\/\/ ?/gm, '')
  const terms = {
    [PROTOBUF_WIRE]: ['binary-encoding.js', 'varint.js'].map(header).join('\n'),
    [VALIBOT]: read(VALIBOT, 'LICENSE.md'),
  }
  const notices = bundled.map(
    (name) =>
      `${packageName} includes code from ${name}, under these terms.\n\n${terms[name] ?? read(name, 'LICENSE')}`,
  )
  writeFileSync(at('packages', folder, 'dist/THIRD_PARTY_NOTICES.txt'), notices.join('\n'))
}

/** A static import of a missing package fails before any of our code runs, so a small loader checks the peer first. */
function guardPeer(esm, cjs, { entry, peer, name, anyVersion = false }) {
  const check = anyVersion ? '' : `checkPeerVersion('${peer}', 'hearsay/${entry}')`
  const fail = `throw new HearsayError('ERR_MISSING_DEPENDENCY', 'hearsay/${entry} needs the optional package "${peer}"; run: npm install ${peer}', { cause })`
  const loaders = {
    [esm]: `import { HearsayError } from './index.js'
import { checkPeerVersion } from './peers.js'
${check}
try { await import('${peer}') } catch (cause) { ${fail} }
export const { ${name} } = await import('./${entry}-adapter.js')\n`,
    [cjs]: `const { HearsayError } = require('./index.js')
const { checkPeerVersion } = require('./peers.js')
${check}
try { require('${peer}') } catch (cause) { ${fail} }
${name
  .split(', ')
  .map((each) => `exports.${each} = require('./${entry}-adapter.js').${each}\n`)
  .join('')}`,
  }
  for (const [folder, loader] of Object.entries(loaders)) {
    renameSync(join(folder, `${entry}.js`), join(folder, `${entry}-adapter.js`))
    writeFileSync(join(folder, `${entry}.js`), loader)
  }
}

/** Builds a package that has a binary. Each `*-worker.ts` becomes a file of its own, for `new Worker()`. */
async function buildProgram(folder, packageName, sources, packages = [], groups = []) {
  const dir = at('packages', folder, 'dist')
  const entries = entriesOf(packageName)
  const workers = sources
    .filter((file) => file.startsWith(`packages/${folder}/`) && file.endsWith('-worker.ts'))
    .map((file) => [basename(file, '.ts'), at(file)])
  const main = at('packages', folder, 'src/cli/main.ts')
  await bundle(
    packageName,
    { ...entries, ...Object.fromEntries(workers), main },
    { dir, format: 'esm', codeSplitting: { groups } },
    { packages, plugins: [LAZY_BUILTINS] },
  )
  chmodSync(join(dir, 'main.js'), 0o755)
  writeNotices(folder, packageName, [VALIBOT, ...packages])
  copyDeclarations(entries, dir)
}

/** Bundles our own code; other dependencies stay imports. Source maps refer to `src/`, which is published too. */
async function bundle(packageName, input, output, { packages = [], plugins = [] } = {}) {
  const isBundled = (id) =>
    [PROTOBUF_WIRE, VALIBOT, ...packages].includes(id) || id.startsWith(HASHES) || id.startsWith(COMMON)
  const resolveId = (id, importer = '') => {
    if (id.startsWith(COMMON)) return EXPORTS[id]
    const isErrorClasses = packageName !== 'hearsay' && join(dirname(importer), id) === ERROR_CLASSES
    return isErrorClasses ? { id: '\0error-classes', moduleSideEffects: false } : null
  }
  const load = (id) => {
    if (id !== '\0error-classes') return null
    return `export { ${readFileSync(ERROR_CLASSES, 'utf8')
      .match(/(?<=^export class )\w+/gm)
      .join(', ')} } from 'hearsay/core'`
  }
  await emit(
    {
      input,
      external: (id) => !isBundled(id) && isPackage(id),
      ...(output.format === 'cjs' && {
        transform: { target: TARGET, define: { 'import.meta.resolve': 'undefined' } },
      }),
      plugins: [{ name: COMMON, resolveId, load }, ASCII_ONLY, ...plugins],
      experimental: { attachDebugInfo: 'none' },
    },
    { chunkFileNames: 'chunk-[name]-[hash].js', sourcemapExcludeSources: true, comments: { jsdoc: false }, ...output },
  )
  for (const name of readdirSync(output.dir)) if (name.endsWith('.map')) shrinkSourceMap(join(output.dir, name))
}

/** Keeps one mapping per source line, which is enough for stack traces and breakpoints, at a third of the size. */
function shrinkSourceMap(file) {
  const map = JSON.parse(readFileSync(file, 'utf8'))
  const startsLine = ([, source, line], i, all) => i === 0 || source !== all[i - 1][1] || line !== all[i - 1][2]
  const published = map.sources.filter((source) => /^(?:\.\.\/)+src\//.test(source))
  const indexes = map.sources.map((source) => published.indexOf(source))
  const reindex = ([column, source, ...rest]) => (indexes[source] >= 0 ? [column, indexes[source], ...rest] : [column])
  map.mappings = encode(decode(map.mappings).map((segments) => segments.filter(startsLine).map(reindex)))
  map.sources = published
  delete map.x_google_ignoreList // lists the sources that were just removed
  writeFileSync(file, JSON.stringify(map))
}

/** Imports of our own packages resolve to their sources here, so that a script never holds two copies of a class. */
async function buildScripts(sources) {
  const resolveId = (id, importer) => {
    if (!isPackage(id)) return null
    const isExample = importer?.startsWith(at('examples')) === true
    return id in EXPORTS && !isExample ? EXPORTS[id] : { id, external: true }
  }
  const plugins = [{ name: 'workspace-sources', resolveId }]
  await emit(
    { input: sources.map((file) => at(file)), treeshake: false, plugins },
    { dir: at('.build'), format: 'esm', preserveModules: true, preserveModulesRoot: ROOT },
  )
  const programs = sources.filter((file) => TEST_PROGRAM.test(file)).map((file) => [file.slice(0, -3), at(file)])
  await emit(
    { input: Object.fromEntries(programs), plugins },
    { dir: at('.build'), format: 'esm', chunkFileNames: 'chunks/[name]-[hash].js', cleanDir: false },
  )
}

async function emit(input, output) {
  const build = await rolldown({
    cwd: ROOT,
    platform: 'node',
    tsconfig: false,
    transform: { target: TARGET },
    checks: { pluginTimings: false },
    ...input,
  })
  try {
    await build.write({ sourcemap: true, cleanDir: true, ...output })
  } finally {
    await build.close()
  }
}

/** Whether an import names a dependency. The bundler's own helpers, such as the one for `using`, are inlined. */
function isPackage(id) {
  return !['.', '\0', '@oxc-project/runtime'].some((prefix) => id.startsWith(prefix)) && !isAbsolute(id)
}

/** Copies the declarations that the entry points reach to `dir/types`, and writes one `NAME.d.ts` per entry point. */
function copyDeclarations(entries, dir) {
  const target = (source) =>
    join(dir, 'types', relative(at('packages'), source).replace(/^(?:(common)|\w+)[\\/]src/, '$1'))
  const link = (from, source) => `./${relative(from, target(source)).replaceAll('\\', '/').replace(/\.ts$/, '.js')}`
  const toTabs = (indent) => '\t'.repeat(indent.length / 4) // saves a tenth of the size
  const reached = new Set(Object.values(entries))
  for (const source of reached) {
    const text = readFileSync(join(DECLARATIONS, relative(at('packages'), source)).replace(/\.ts$/, '.d.ts'), 'utf8')
    const rewritten = text.replace(
      /(from |import\()(['"])(\.[^'"]+\.ts|hearsay-common[^'"]*)\2/g,
      (_, keyword, quote, id) => {
        const imported = EXPORTS[id] ?? join(dirname(source), id)
        reached.add(imported)
        return `${keyword}${quote}${link(dirname(target(source)), imported)}${quote}`
      },
    )
    mkdirSync(dirname(target(source)), { recursive: true })
    writeFileSync(target(source).replace(/\.ts$/, '.d.ts'), rewritten.replace(/^(?: {4})+/gm, toTabs))
  }
  for (const [name, source] of Object.entries(entries))
    writeFileSync(join(dir, `${name}.d.ts`), `${SIBLINGS}export * from '${link(dir, source)}'\n`)
}
