import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { transform } from 'esbuild'
import { Client } from 'pg'
import { FRAMEWORKS_PAGE, NEST_TSCONFIG, PACKAGES, recipeFiles } from '../../docs/recipes.ts'
import { Deployment } from '../../features/recipes/deployment.ts'
import { SCHEMA, Scenario } from '../../features/recipes/scenario.ts'
import { Project, pack } from '../../release/consumer/npm-project.ts'
import { freePorts } from '../../support/free-ports.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import { PostgresServer } from '../../support/postgres-server.ts'
import type { Check, CheckSize } from '../check.ts'

interface Recipe {
  readonly name: string
  readonly packages: readonly string[]
  /** The page and the heading of its section. Default: the recipe's name, on the page about frameworks. */
  readonly section?: readonly [string, string]
  /** The arguments of `node` that start it. Default: `server.mjs`. */
  readonly args?: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  readonly state?: 'flag'
  /** Whether the small size runs it. */
  readonly isSmall?: true
  build?(project: Project, folder: string, files: ReadonlyMap<string, string>): Promise<unknown>
}

/** The recipes of a lane run one after another. */
const LANES: readonly (readonly Recipe[])[] = [
  [
    {
      name: 'Next.js',
      packages: PACKAGES.next,
      args: ['../node_modules/next/dist/bin/next', 'start', '--hostname', '127.0.0.1'],
      env: { NEXT_MANUAL_SIG_HANDLE: 'true', NEXT_TELEMETRY_DISABLED: '1' },
      build: (project, folder) => project.run('env', 'NEXT_TELEMETRY_DISABLED=1', 'next', 'build', folder),
    },
  ],
  [
    { name: 'Fastify', packages: PACKAGES.fastify, isSmall: true },
    {
      name: 'NestJS',
      packages: PACKAGES.nest,
      args: ['dist/main.js'],
      build(project, folder) {
        project.write(`${folder}/tsconfig.json`, JSON.stringify(NEST_TSCONFIG))
        return project.run('tsc', '--project', folder)
      },
    },
  ],
  [
    {
      name: 'workers',
      packages: PACKAGES.express,
      section: ['docs/deploy.md', 'Several hosts'],
      isSmall: true,
    },
    { name: 'Hono', packages: PACKAGES.hono },
  ],
  [
    {
      name: 'production',
      packages: PACKAGES.http,
      section: ['docs/production.md', '1. '],
      state: 'flag',
      async build(project, folder, files) {
        project.write(`${folder}/server.mjs`, (await transform(files.get('server.ts') ?? '', { loader: 'ts' })).code)
      },
    },
    { name: 'Express', packages: PACKAGES.express },
  ],
]

/** A deliberate bug, which shows that the check can fail. */
const CONTROL: Recipe = {
  name: 'control',
  packages: PACKAGES.express,
  section: [FRAMEWORKS_PAGE, 'Express'],
  build: async (project, folder, files) =>
    project.write(`${folder}/server.mjs`, files.get('server.mjs')?.replace('handleShutdown(', 'void (') ?? ''),
}

const HOSTS = { small: 2, full: 3 }

/** Installs the packed library, and runs the code of the guides unchanged. */
export const check: Check = {
  name: 'recipes',
  title:
    'Each recipe for frameworks, workers and production is deployed under load with a PostgreSQL pool, fails no request and loses no state, and exits with 1 when something is lost',
  async run(size, report, signal) {
    if (findPeer('postgresql') === undefined) return report.skip(missingPeer('postgresql'))
    const lanes = LANES.map((lane) => lane.filter(({ isSmall }) => size === 'full' || isSmall))
    if (size === 'full') lanes[0]?.push(CONTROL)
    const root = mkdtempSync(join(tmpdir(), 'hearsay-recipes-'))
    try {
      await using postgres = await PostgresServer.start()
      const project = new Project(join(root, 'project'), process.execPath, report, signal)
      const tarballs = await pack(['hearsay'], join(root, 'packed'), report, signal)
      const all = new Set(lanes.flat().flatMap(({ packages }) => packages))
      await project.install(...tarballs, ...all)
      const runLane = async (recipes: readonly Recipe[]): Promise<void> => {
        for (const recipe of recipes) {
          report.progress(recipe.name)
          const { requests, problems } = await run(recipe, project, postgres, size)
          if (recipe === CONTROL) {
            report.figure('problems without handleShutdown()', problems.length)
            const isNoticed = problems.some((problem) => problem.startsWith('lost state'))
            report.expect(isNoticed, `the check does not notice lost state: ${problems[0]}`)
          } else {
            report.figure(`${recipe.name}: requests`, requests)
            const lines = problems.slice(0, 10).join('\n')
            report.expect(problems.length === 0, `${recipe.name} had ${problems.length} problems:\n${lines}`)
          }
        }
      }
      const results = await Promise.allSettled(lanes.map(runLane))
      for (const result of results) if (result.status === 'rejected') report.expect(false, String(result.reason))
    } finally {
      rmSync(root, { recursive: true, force: true })
    }
  },
}

async function run(recipe: Recipe, project: Project, { host }: PostgresServer, size: CheckSize): Promise<Scenario> {
  const { name, section = [FRAMEWORKS_PAGE, name], args = ['server.mjs'], state = 'counts' } = recipe
  const id = name.toLowerCase().replace('.', '')
  const files = recipeFiles(...section)
  for (const [file, code] of files) project.write(`${id}/${file}`, code)
  await recipe.build?.(project, id, files)

  const admin = new Client({ host, user: 'postgres' })
  await admin.connect()
  await admin.query(`CREATE DATABASE ${id}`).finally(() => admin.end())
  const db = new Client({ host, user: 'postgres', database: id })
  await db.connect()
  const env = { ...recipe.env, PGHOST: host, PGUSER: 'postgres', PGDATABASE: id, SHUTDOWN_DELAY_MS: '2500' }
  const service = { folder: join(project.folder, id), args, env }
  await using deployment = new Deployment(service, await freePorts(HOSTS[size]))
  const scenario = new Scenario(deployment, db, state)
  try {
    await db.query(SCHEMA)
    await scenario.deploy()
    if (recipe === CONTROL) return scenario
    if (size === 'full') await scenario.loseRequest()
    await scenario.loseState()
  } catch (error) {
    scenario.problems.push(String(error))
  } finally {
    await db.end()
  }
  return scenario
}
