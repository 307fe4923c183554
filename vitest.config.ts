import { availableParallelism } from 'node:os'
import { defineConfig, type TestProjectInlineConfiguration, type ViteUserConfig } from 'vitest/config'
import { EXPORTS } from './tools/setup/entries.mjs'

/** Tests that need a peer program. `npm run test:interop` runs them; see vitest.interop.config.ts. */
export const INTEROP: string[] = ['test/verify/interop/*.ts', '{packages/*/src,test}/**/*.interop.test.ts']

/** Tests that use real sockets or processes. They mostly wait, and would time out next to CPU-bound tests. */
const LOOPBACK = [
  'test/verify/loopback/*.ts',
  'test/{e2e,docs}/**/*.test.ts',
  'packages/hearsay/src/node/**/*.test.ts',
  'packages/agent/src/**/*.test.ts',
]

type TestOptions = NonNullable<TestProjectInlineConfiguration['test']>

/** Returns a vitest project in which imports of our own packages resolve to their sources. */
export function project(test: TestOptions): TestProjectInlineConfiguration {
  const alias = Object.entries(EXPORTS).map(([name, file]) => ({ find: new RegExp(`^${name}$`), replacement: file }))
  return {
    resolve: { alias },
    test: { setupFiles: ['test/verify/register.ts'], server: { deps: { external: [/\/\.build\//] } }, ...test },
  }
}

const config: ViteUserConfig = defineConfig({
  test: {
    projects: [
      project({
        name: 'unit',
        include: ['{packages/*/src,test,tools}/**/*.test.ts', 'test/verify/simulation/*.ts'],
        exclude: [...LOOPBACK, ...INTEROP],
        testTimeout: 60_000,
        isolate: false, // loading the modules again for each file would double the time
        maxWorkers: availableParallelism(),
        sequence: { groupOrder: 0 },
      }),
      project({
        name: 'loopback',
        include: LOOPBACK,
        exclude: INTEROP,
        testTimeout: 120_000,
        hookTimeout: 60_000,
        isolate: false,
        maxWorkers: 2 * availableParallelism(),
        sequence: { groupOrder: 1 },
      }),
    ],
    coverage: { include: ['packages/*/src/**'], exclude: ['**/*.test.ts'] },
  },
})

export default config
