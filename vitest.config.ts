import { existsSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { dirname, relative, resolve } from 'node:path'
import { globSync } from 'tinyglobby'
import { defineConfig, type Plugin, type TestProjectInlineConfiguration, type ViteUserConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { ensureBuilt } from './tools/setup/build.mjs'
import { EXPORTS } from './tools/setup/entries.mjs'
import { at, ROOT } from './tools/setup/root.mjs'

/** Tests that need a peer program. `npm run test:interop` runs them; see vitest.interop.config.ts. */
export const INTEROP: string[] = ['test/verify/interop/*.ts', '{packages/*/src,test}/**/*.interop.test.ts']

/**
 * Tests that use real sockets, child processes, signals or mocks. They mostly wait, so more of them run at once, and
 * they run after the CPU-bound tests, which would make them time out. In the library, put a new one in `platform/` or
 * name it `real-*.test.ts`.
 */
const LOOPBACK = [
  'test/verify/loopback/*.ts',
  'test/{compatibility,docs,e2e,parity,release,support}/**/*.test.ts',
  'packages/{hearsay/src/platform,common/src/node}/**/*.test.ts',
  'packages/{hearsay,extras}/src/**/{real-,fake-timers}*.test.ts',
  'packages/agent/src/**/*.test.ts',
  'packages/lab/src/{cli,sweep,workers}/**/*.test.ts',
  'tools/{ci/run-command,setup/lock}.test.ts',
]

/** Each keeps many processes busy, and they miss its deadlines beside other tests. */
const ALONE = [
  'test/verify/loopback/hostile-peers.ts',
  ...['', '-down', '-mixed'].map((suffix) => `test/verify/loopback/start-together${suffix}.ts`),
]

/** Matches the text of a test that changes or measures its whole process. */
const USES_PROCESS =
  /vi\.(?:mock|doMock|stub|useFakeTimers)|process\.(?!execPath|platform|pid|version)\w|support\/(?:heap|run-cli)|handleShutdown|sharedNode/

/** The tests that `npm test` leaves to `npm run test:full`: the files that are named so, and the acceptance checks. */
const SLOW = /\.slow\.test\.ts$|^test\/verify\/(?:simulation|loopback)\//

/**
 * The checks whose small size takes minutes. No suite runs them, because the nightly run does, also before a release.
 * They can still be selected by their path.
 */
export const LEFT_TO_NIGHTLY: string[] =
  process.env['HEARSAY_SUITE'] === undefined
    ? []
    : [
        'test/verify/interop/{consumer,runbooks,upgrade,playground,platforms,package,consul-applications,studies-real}.ts',
        'test/verify/interop/{overlapping-versions,witness-record}.ts',
        'test/verify/simulation/{shrink,relay}.ts',
      ]

/** The tests that need signals, a shell, file modes or `/dev/zero`, which Windows lacks. */
const POSIX = [
  'test/{e2e,release}/**',
  'packages/{agent,lab}/src/{cli,handlers,services,sweep}/**',
  'packages/hearsay/src/platform/special-files.test.ts',
  'tools/{ci/run-command,setup/lock}.test.ts',
]

/** Sources that tests load from `.build`. The agent and the command lines stay with vitest, so that they can be mocked. */
const PREBUILT = /^packages\/(?:(?:common|hearsay|extras)\/src|lab\/src(?!\/cli))\/.*(?<!\.test)\.ts$/

const isCoverageRun = process.argv.includes('--coverage')

await ensureBuilt('packages')
await ensureBuilt('scripts')

/**
 * Resolves our package names to their sources, and the protocol code to its compiled form. Node runs that form directly,
 * without vitest's wrapper around every imported function, which slows simulations down.
 */
const sources: Plugin = {
  name: 'hearsay-sources',
  enforce: 'pre',
  resolveId(id, importer) {
    const file = id.startsWith('.') && importer !== undefined ? resolve(dirname(importer), id) : EXPORTS[id]
    if (file === undefined || !existsSync(file)) return null
    const path = relative(ROOT, file).replaceAll('\\', '/')
    const resolved = PREBUILT.test(path) && !isCoverageRun ? at('.build', path.replace(/\.ts$/, '.js')) : file
    return resolved.replaceAll('\\', '/') // as in all of Vite's ids
  },
}

/** Starts the files in `test/slowest.txt` first. A project's files stay together, so that its workers are reused. */
export class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const slowest = (readFileSync(at('test/slowest.txt'), 'utf8').match(/\S+$/gm) ?? []).toReversed()
    const rank = ({ moduleId }: TestSpecification): number => slowest.indexOf(relative(ROOT, moduleId))
    const sorted = await super.sort(files)
    const projects = [...new Set(sorted.map((file) => file.project))]
    return sorted.toSorted((a, b) => projects.indexOf(a.project) - projects.indexOf(b.project) || rank(b) - rank(a))
  }
}

/**
 * Returns the files that the current suite leaves out. `HEARSAY_SUITE` is `quick`, `full` or `interop`. It is not set when tests are
 * selected by their path, so that any test can be.
 */
function otherSuite(include: readonly string[]): string[] {
  const suite = process.env['HEARSAY_SUITE']
  if (suite === undefined) return []
  return globSync(include, { cwd: ROOT }).filter((file) => SLOW.test(file) === (suite === 'quick'))
}

/**
 * Returns whether a loopback test needs a process of its own. The agent's do, because its budgets, its scheduler and its
 * log belong to the process. All other tests share their workers, which then load the modules only once.
 */
function needsIsolation(file: string): boolean {
  return file.startsWith('packages/agent/') || USES_PROCESS.test(readFileSync(at(file), 'utf8'))
}

/** Returns a vitest project with the settings that all suites share. */
export function project(test: NonNullable<TestProjectInlineConfiguration['test']>): TestProjectInlineConfiguration {
  const server = { deps: { external: [/\/\.build\//] } }
  return {
    plugins: [sources],
    test: {
      setupFiles: ['test/verify/register.ts'],
      server,
      execArgv: ['--disable-warning=HearsayWarning'], // many tests keep a node from joining on purpose
      isolate: false,
      maxConcurrency: 3,
      testTimeout: 240_000,
      hookTimeout: 60_000,
      ...test,
    },
  }
}

const UNIT = ['{packages/*/src,examples,test,tools}/**/*.test.ts', 'test/verify/simulation/*.ts']

const config: ViteUserConfig = defineConfig({
  test: {
    projects: [
      project({
        name: 'unit',
        include: UNIT,
        exclude: [...LOOPBACK, ...INTEROP, ...LEFT_TO_NIGHTLY, ...otherSuite(UNIT)],
        maxWorkers: availableParallelism(),
        sequence: { groupOrder: 0 },
      }),
      ...[true, false].map((isolate) =>
        project({
          name: isolate ? 'isolated' : 'loopback',
          include: globSync(LOOPBACK, { cwd: ROOT }).filter((file) => needsIsolation(file) === isolate),
          exclude: [...INTEROP, ...ALONE, ...otherSuite(LOOPBACK), ...(process.platform === 'win32' ? POSIX : [])],
          isolate,
          maxWorkers: 2 * availableParallelism() + 1,
          sequence: { groupOrder: 1 },
        }),
      ),
      project({ name: 'alone', include: ALONE, exclude: otherSuite(ALONE), sequence: { groupOrder: 2 } }),
    ],
    sequence: { sequencer: SlowestFirst },
    coverage: { include: ['packages/*/src/**'], exclude: ['**/*.test.ts'] },
  },
})

export default config
