import { readFileSync } from 'node:fs'
import { inProject } from '../support/project.ts'
import { blocksOf } from './blocks.ts'

/** The page with the recipes for web frameworks. Its introduction has the module that they share. */
export const FRAMEWORKS_PAGE = 'docs/frameworks.md'

const read = (path: string): string => readFileSync(inProject(path), 'utf8')
const versions = Object.fromEntries(
  ['package.json', 'tools/dev-dependencies/package.json'].flatMap((file) =>
    Object.entries((JSON.parse(read(file)) as { devDependencies: Record<string, string> }).devDependencies),
  ),
)
const pinned = (...names: string[]): string[] => names.map((name) => `${name}@${versions[name]}`)
const TYPESCRIPT = ['typescript@5.9.3', ...pinned('@types/node', '@types/pg', 'pg')]

/** The packages that the recipes need, by framework. */
export const PACKAGES: Readonly<Record<'http' | 'fastify' | 'express' | 'hono' | 'nest' | 'next', readonly string[]>> =
  {
    http: pinned('pg'),
    fastify: pinned('fastify', 'pg'),
    express: pinned('express', 'pg'),
    hono: ['hono@4.13.28', '@hono/node-server@1.19.20', ...pinned('pg')],
    nest: [
      ...['common', 'core', 'platform-express'].map((name) => `@nestjs/${name}@11.2.14`),
      ...['reflect-metadata@0.2.2', 'rxjs@7.8.2', ...TYPESCRIPT],
    ],
    next: ['next@16.5.3', 'react@19.3.1', 'react-dom@19.3.1', '@types/react@19.3.4', ...TYPESCRIPT],
  }

/** The `tsconfig.json` that Nest's generator would write. */
export const NEST_TSCONFIG: object = {
  compilerOptions: {
    experimentalDecorators: true,
    emitDecoratorMetadata: true,
    skipLibCheck: true,
    strict: true,
    module: 'nodenext',
    target: 'es2025',
    outDir: 'dist',
  },
}

/**
 * Returns the code in one section of a page, and the shared module, by file name. A block's first line names its file.
 * The default is `server.ts`.
 */
export function recipeFiles(page: string, heading: string): Map<string, string> {
  const section = read(page)
    .split('\n## ')
    .find((text) => text.startsWith(heading))
  if (section === undefined) throw new Error(`${page} has no section "${heading}"`)
  const [introduction] = read(FRAMEWORKS_PAGE).split('\n## ')
  const blocks = blocksOf(page, `${introduction}\n${section}`)
  return new Map(blocks.map(({ code }) => [/^\/\/ (\S+)/.exec(code)?.[1] ?? 'server.ts', code]))
}
