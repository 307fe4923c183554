import { globSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, isAbsolute, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type Plugin, rolldown } from 'rolldown'
import { buildRelease } from '../../test/e2e/upgrade/versions.ts'
import { inProject, PROJECT } from '../../test/support/project.ts'
import type { PARTS } from './parts.ts'

const BUILD_TIMEOUT_MS = 900_000

/** Today's benchmarks, which use the packages of an earlier commit. */
export interface EarlierBuild extends Disposable {
  readonly parts: typeof PARTS
}

/** Compiles the benchmarks into a temporary folder that is laid out like the project, so they find their programs. */
export async function buildEarlier(commit: string): Promise<EarlierBuild> {
  const release = await buildRelease(commit, AbortSignal.timeout(BUILD_TIMEOUT_MS))
  const root = mkdtempSync(join(tmpdir(), 'hearsay-earlier-'))
  using cleanup = new DisposableStack()
  cleanup.defer(() => rmSync(root, { recursive: true }))
  const input = globSync('bench/**/*.ts', { cwd: PROJECT, exclude: ['**/*.test.ts', '**/*.bench.ts'] }).map(inProject)
  await using bundle = await rolldown({ input, treeshake: false, plugins: [await packagesOf(release)] })
  await bundle.write({ dir: join(root, '.build'), format: 'esm', preserveModules: true, preserveModulesRoot: PROJECT })
  for (const path of ['.peers', 'bench', 'node_modules', 'package.json']) symlinkSync(inProject(path), join(root, path))
  symlinkSync(join(release, 'packages'), join(root, 'packages'))
  symlinkSync(join(release, 'node_modules'), join(root, '.build/packages/node_modules'))
  const { PARTS: parts } = await importFile<{ PARTS: typeof PARTS }>(join(root, '.build/bench/all/parts.js'))
  const kept = cleanup.move()
  return { parts, [Symbol.dispose]: () => kept.dispose() }
}

/** Reads every source below `packages` from the release, but keeps its path in the project. */
async function packagesOf(release: string): Promise<Plugin> {
  const { EXPORTS } = await importFile<{ EXPORTS: Record<string, string> }>(join(release, 'tools/setup/entries.mjs'))
  const packages = inProject('packages/')
  return {
    name: 'earlier-packages',
    resolveId(id, importer = '') {
      if (id.startsWith('.')) return join(dirname(importer), id)
      if (isAbsolute(id) || id.startsWith('\0')) return null
      return EXPORTS[id]?.replace(/^.*\/packages\//, packages) ?? { id, external: true }
    },
    load: (id) => (id.startsWith(packages) ? readFileSync(join(release, id.slice(PROJECT.length)), 'utf8') : null),
  }
}

function importFile<Module>(path: string): Promise<Module> {
  return import(pathToFileURL(path).href)
}
