import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { pack, Project } from '../../release/consumer/npm-project.ts'
import { generateWrappers } from '../../release/consumer/wrappers.ts'
import { inProject } from '../../support/project.ts'
import type { Check, Report } from '../check.ts'

const TOOLS = ['typescript@5.9.3', '@types/node@26.6.11', 'jest@30.2.0']
const RUNTIMES = ['bun@1.5.0', 'deno@2.9.6']
/** Those in the documentation, and `run`, with which a test signals itself. */
const DENO_PERMISSIONS = ['net', 'env', 'sys', 'read', 'write', 'ffi', 'run'].map((name) => `--allow-${name}`)
const OPTIONAL_PEERS = ['@opentelemetry/api', 'lmdb', 'multicast-dns', 'pg', 'prom-client', 'socket.io-adapter', 'yjs']
/** The entry points whose types need no optional peer. */
const WITHOUT_PEERS = /^hearsay(?:-extras.*|\/(?:plugins|plugin-api|core|testing|http))?$/
const MAX_PACKAGES = 4
/** `koffi` and its binary take 4.2 MB of this. */
const MAX_MEGABYTES = 17
/** The minified bundle of an application that uses only the default plugins. */
const MAX_BUNDLE_KILOBYTES = 820
const ESBUILD = inProject('node_modules/.bin/esbuild')

/** Imports every documented entry point that needs no optional peer. */
const TYPED_PROGRAM = `
import { createNode, type Member } from 'hearsay'
import { virtualNetwork } from 'hearsay/testing'
export * as http from 'hearsay/http'
export * as plugins from 'hearsay/plugins'
export * as admin from 'hearsay/unstable/admin'
export * as core from 'hearsay/core'
export * as pluginApi from 'hearsay/plugin-api'
export * as unstable from 'hearsay/unstable'
export * as reconcile from 'hearsay-extras/reconcile'
import { cache, catalog, crdt, payloads, ring, singleton, store } from 'hearsay/plugins'
import { mailbox, rumor } from 'hearsay-extras'

export const starting = createNode({ plugins: [cache(), catalog(), crdt(), payloads(), ring(), singleton(), store(), mailbox(), rumor()] })
export const handles = starting.then((node) => [node.topic('a'), node.ring('b'), node.cache('c'), node.store('d'), node.events(), node.stats()] as const)
export const plain = createNode()
export const virtual = virtualNetwork({ plugins: [store()] }).createNode({ plugins: [ring()] })

export async function members(): Promise<readonly Member[]> {
  const nodes = [await createNode({ name: 'a' }), await virtualNetwork().createNode()]
  return nodes.flatMap((node) => node.members())
}
`

/** Installs the packed packages into empty projects outside the repository, and uses them as an application would. */
export const check: Check = {
  name: 'consumer',
  title: 'the packed packages install, and work with import, require, TypeScript 5, Jest, esbuild, Bun and Deno',
  smallTimeoutMs: 600_000,
  async run(_size, report, signal) {
    const root = mkdtempSync(join(tmpdir(), 'hearsay-consumer-'))
    try {
      const tarballs = await pack(['hearsay', 'extras', 'agent', 'lab'], join(root, 'tarballs'), report, signal)
      const project = (name: string): Project => new Project(join(root, name), process.execPath, report, signal)
      await checkLibrary(project('library'), tarballs, report)
      await checkPrograms(project('programs'), tarballs)
    } finally {
      rmSync(root, { recursive: true, force: true })
    }
  },
}

async function checkLibrary(project: Project, tarballs: string[], report: Report): Promise<void> {
  const [library = '', extras = ''] = tarballs
  await project.install(library)
  checkInstallation(join(project.folder, 'node_modules'), report)
  await project.install(extras)
  cpSync(inProject('test/release/consumer/project'), project.folder, { recursive: true })

  await project.expectOutput(/^ok$/m, 'node', 'import.mjs')
  await project.expectOutput(/^ok$/m, 'node', '--no-experimental-require-module', 'require.cjs')
  await project.expectOutput(/hearsay\/src\/\S+\.ts:\d+/, 'node', '--enable-source-maps', 'stack-trace.mjs')
  await checkBundles(project, report)

  const errors = await project.run('node', 'optional-peers.mjs')
  for (const peer of OPTIONAL_PEERS) {
    const count = errors.match(new RegExp(`^ERR_MISSING_DEPENDENCY .*npm install ${peer}$`, 'gm'))?.length
    report.expect(count === 2, `without ${peer}, import and require must each name the install command:\n${errors}`)
  }

  await project.install(...TOOLS, ...OPTIONAL_PEERS)
  await project.expectOutput(/^done\n$/, 'node', 'optional-peers.mjs')
  await checkTypes(project, { 'types.mts': TYPED_PROGRAM, 'types.cts': TYPED_PROGRAM })
  for (const [specifier, text] of generateWrappers())
    if (WITHOUT_PEERS.test(specifier)) await checkTypes(project, { 'types.mts': text })
  await project.expectOutput(/"openHandles":\[\]/, 'jest', '--detectOpenHandles', '--json')
  await checkRuntimes(project)
  await project.expectOutput(/^ok$/m, 'node', 'service.mjs')
}

async function checkRuntimes(project: Project): Promise<void> {
  await project.install('--ignore-scripts', ...RUNTIMES)
  /** Returns a file in the package of binaries that npm has chosen for this platform. */
  const binary = (scope: string, file: string): string => {
    const folder = join(project.folder, 'node_modules', scope)
    return join(folder, readdirSync(folder).toSorted()[0] ?? '', file)
  }
  for (const [program = '', ...args] of [
    [binary('@oven', 'bin/bun')],
    [binary('@deno', 'deno'), 'run', ...DENO_PERMISSIONS],
  ]) {
    const files = ['import.mjs', 'require.cjs', 'service.mjs']
    await Promise.all(files.map((file) => project.expectOutput(/^ok$/m, program, ...args, file)))
    await project.expectOutput(/^done\n$/, program, ...args, 'optional-peers.mjs')
  }
}

function checkInstallation(modules: string, report: Report): void {
  const { packages } = JSON.parse(readFileSync(join(modules, '.package-lock.json'), 'utf8')) as { packages: object }
  const count = Object.keys(packages).length
  const files = readdirSync(modules, { recursive: true, encoding: 'utf8' }).map((name) => join(modules, name))
  const megabytes =
    files.map((file) => statSync(file)).reduce((sum, stat) => sum + (stat.isFile() ? stat.size : 0), 0) / 1e6
  report.figure('packages installed with the library', count, `(at most ${MAX_PACKAGES})`)
  report.figure('installed size', megabytes, `MB (at most ${MAX_MEGABYTES})`)
  report.expect(count <= MAX_PACKAGES, `the library installs ${count} packages`)
  report.expect(megabytes <= MAX_MEGABYTES, `the library installs ${megabytes.toFixed(1)} MB`)

  const maps = files.filter((file) => file.startsWith(join(modules, 'hearsay')) && file.endsWith('.js.map'))
  const sources = maps.flatMap((map) =>
    (JSON.parse(readFileSync(map, 'utf8')) as { sources: string[] }).sources.map((source) =>
      join(dirname(map), source),
    ),
  )
  const missing = sources.filter((source) => !existsSync(source))
  report.expect(sources.length > 0 && missing.length === 0, `source maps refer to missing files: ${missing.join(', ')}`)
}

/** Each bundle runs in a folder from which no node_modules can be reached. */
async function checkBundles(project: Project, report: Report): Promise<void> {
  for (const [entry, format, extension] of [
    ['import.mjs', 'cjs', 'cjs'],
    ['require.cjs', 'cjs', 'cjs'],
    ['bundled.mjs', 'esm', 'mjs'],
  ]) {
    const bundle = `${project.folder}-${entry}.${extension}`
    await project.run(ESBUILD, `${entry}`, '--bundle', '--platform=node', `--format=${format}`, `--outfile=${bundle}`)
    await project.expectOutput(/^ok$/m, 'node', bundle)
  }
  const minimal = `${project.folder}-minimal.mjs`
  await project.run(
    ESBUILD,
    'bundled.mjs',
    '--bundle',
    '--minify',
    '--platform=node',
    '--format=esm',
    `--outfile=${minimal}`,
  )
  const kilobytes = statSync(minimal).size / 1000
  report.figure('minimal application, minified', kilobytes, `kB (at most ${MAX_BUNDLE_KILOBYTES})`)
  report.expect(kilobytes <= MAX_BUNDLE_KILOBYTES, `a minimal application bundles to ${kilobytes.toFixed(0)} kB`)
}

async function checkTypes(project: Project, programs: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, text] of Object.entries(programs)) project.write(name, text)
  const flags = [
    '--noEmit',
    '--declaration',
    '--strict',
    '--skipLibCheck',
    'false',
    '--target',
    'es2022',
    '--types',
    'node',
  ]
  await project.run('tsc', ...flags, '--module', 'nodenext', ...Object.keys(programs))
  await project.run('tsc', ...flags, '--module', 'esnext', '--moduleResolution', 'bundler', 'types.mts')
}

async function checkPrograms(project: Project, tarballs: readonly string[]): Promise<void> {
  await project.install(...tarballs)
  await project.runUntil('"type":"all-alive"', 'hearsay', 'up', '--nodes', '2', '--json')
  project.write('scenario.yaml', 'nodes: 4\ndurationMs: 3000\n')
  await project.expectOutput(/"traceHash"/, 'hearsay-lab', 'sim', 'run', 'scenario.yaml', '--json')
  // A sweep runs in worker threads, which are separate entry points of the package.
  project.write(
    'sweep.yaml',
    'task: swim-detection\ngrid:\n  loss: [0]\nfixed: { nodes: 4, restMs: 1000, watchMs: 8000 }\nseeds: 2\n',
  )
  await project.run('hearsay-lab', 'sweep', 'run', 'sweep.yaml', '--out', 'results.jsonl', '--workers', '2')
  const imports = "await import('hearsay-agent'); await import('hearsay-lab/population')"
  await project.run('node', '--input-type=module', '--eval', imports)
}
