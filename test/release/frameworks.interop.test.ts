import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createNode } from 'hearsay'
import { afterAll, describe, expect, it } from 'vitest'
import { FRAMEWORKS_PAGE, NEST_TSCONFIG, PACKAGES, recipeFiles } from '../docs/recipes.ts'
import { TestProcess } from '../support/child-process.ts'
import { freePorts } from '../support/free-ports.ts'
import { onExit } from '../support/on-exit.ts'
import { waitUntil } from '../support/wait-until.ts'
import type { Report } from '../verify/check.ts'
import { pack, Project } from './consumer/npm-project.ts'

interface Framework {
  /** Its heading in the guide. */
  readonly name: string
  readonly packages: readonly string[]
  /** The files that the framework's generator would write. */
  readonly files?: Readonly<Record<string, object>>
  /** The arguments of `node` that start it in development mode. */
  readonly dev: readonly string[]
}

const FRAMEWORKS: readonly Framework[] = [
  {
    name: 'Next.js',
    packages: PACKAGES.next,
    dev: ['node_modules/next/dist/bin/next', 'dev', '--hostname', '127.0.0.1'],
  },
  {
    name: 'NestJS',
    packages: ['@nestjs/cli@11.0.24', ...PACKAGES.nest],
    files: { 'tsconfig.json': NEST_TSCONFIG },
    dev: ['node_modules/@nestjs/cli/bin/nest.js', 'start', '--watch', '--no-shell'],
  },
  { name: 'Hono', packages: PACKAGES.hono, dev: ['--watch-path=server.mjs', 'server.mjs'] },
]

const root = mkdtempSync(join(tmpdir(), 'hearsay-frameworks-'))
const report = { progress() {} } as Partial<Report> as Report
const { signal } = new AbortController()
let tarballs: Promise<string[]> | undefined

afterAll(() => rmSync(root, { recursive: true, force: true }), 300_000) // several large node_modules

/** Returns the project, and the guide's files in it. */
async function createProject({ name, packages, files = {} }: Framework): Promise<[Project, Map<string, string>]> {
  const project = new Project(join(root, name.toLowerCase()), process.execPath, report, signal)
  const sources = recipeFiles(FRAMEWORKS_PAGE, name)
  for (const [file, code] of sources) project.write(file, code)
  for (const [file, json] of Object.entries(files)) project.write(file, JSON.stringify(json))
  await project.install(
    ...(await (tarballs ??= pack(['hearsay'], join(root, 'tarballs'), report, signal))),
    ...packages,
  )
  return [project, sources]
}

describe.concurrent('a project made from the guide to frameworks', () => {
  it.for(FRAMEWORKS)('has one node with the newest code after three edits: $name', async (framework, context) => {
    const [project, sources] = await createProject(framework)
    const [file, code] = [...sources].find(([, source]) => source.includes("'hello'")) as [string, string]
    const seed = await createNode({ name: 'seed', bind: '127.0.0.1:0' })
    const [port, gossipPort] = await freePorts(2)
    const env = {
      PATH: process.env['PATH'],
      PORT: String(port),
      NEXT_TELEMETRY_DISABLED: '1',
      HEARSAY_JOIN: seed.address,
      HEARSAY_BIND: `127.0.0.1:${gossipPort}`,
    }
    const child = spawn(process.execPath, framework.dev, { cwd: project.folder, env, detached: true })
    const closed = once(child, 'close')
    const kill = (): void => void (child.stdout.closed || process.kill(-(child.pid as number), 'SIGKILL'))
    onExit(kill)
    context.onTestFinished(async () => {
      kill()
      await Promise.all([closed, seed.close()])
    })
    let output = ''
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text))

    const isReady = (): Promise<boolean> =>
      fetch(`http://127.0.0.1:${port}/readyz`).then(
        async (response) => (await response.text()) === 'ok\n',
        () => false,
      )
    const greetings = async (): Promise<string> => {
      const running = seed.members().filter(({ self, status }) => !self && status !== 'left')
      const answers = running.map(({ name }) => seed.request(name, 'greet', '', { codec: 'text' }).catch(String))
      return (await Promise.all(answers)).join()
    }
    let leaves = 0
    seed.on('leave', () => leaves++)
    for (const greeting of ['hello', 'edit 1', 'edit 2', 'edit 3']) {
      if (greeting !== 'hello') project.write(file, code.replace("'hello'", `'${greeting}'`))
      await waitUntil(
        `the only node says ${greeting}`,
        async () => (await isReady()) && (await greetings()) === greeting,
        {
          everyMs: 200,
          seen: async () => [await greetings(), output.slice(-3000)],
        },
      )
    }
    expect(leaves, 'each old node has left gracefully').toBeGreaterThanOrEqual(3)
  })
})

const COUNTER = `import { optionsFromEnv, sharedNode } from 'hearsay'
import { shardedMap } from 'hearsay/plugins'
const counts = sharedNode({ ...optionsFromEnv(), plugins: [shardedMap()] }, (node) => node.shardedMap('counts'))
const count = async () => Response.json((await (await counts()).increment('visits', 1)).value)
`
const STANDALONE = [
  {
    name: 'next',
    packages: PACKAGES.next,
    route: ['app/count/route.js', `${COUNTER}export const dynamic = 'force-dynamic'\nexport const GET = count`],
    output: ['.next/standalone', 'server.js'],
  },
  {
    name: 'nitro',
    packages: ['nitropack@2.14.0'],
    route: [
      'routes/count.mjs',
      `import { defineEventHandler } from 'h3'\n${COUNTER}export default defineEventHandler(count)`,
    ],
    output: ['.output', 'server/index.mjs'],
  },
] as const

describe('a standalone build', () => {
  // regression: next-standalone-output-cannot-open-a-data-directory
  it.for(STANDALONE)('keeps a map through a kill: $name', async ({ name, packages, route, output }, context) => {
    const project = new Project(join(root, `standalone-${name}`), process.execPath, report, signal)
    const config = `${name}.config.mjs`
    project.write(config, recipeFiles(FRAMEWORKS_PAGE, 'A data directory').get(config) as string)
    project.write(route[0], route[1])
    const library = await (tarballs ??= pack(['hearsay'], join(root, 'tarballs'), report, signal))
    await project.install(...library, 'lmdb', ...packages)
    await project.run('env', 'NEXT_TELEMETRY_DISABLED=1', name, 'build')
    const image = join(root, `image-${name}`) // cannot see the project's packages
    cpSync(join(project.folder, output[0]), image, { recursive: true, verbatimSymlinks: true })

    for (const visits of ['1', '2']) {
      const [port] = await freePorts(1)
      const env = { HOST: '127.0.0.1', HOSTNAME: '127.0.0.1', PORT: String(port), HEARSAY_DATA_DIR: `${image}-data` }
      const server = new TestProcess(process.execPath, [join(image, output[1])], env)
      context.onTestFinished(() => server.kill())
      let response: Response | undefined
      await waitUntil('the server answers', async () => {
        response = await fetch(`http://127.0.0.1:${port}/count`).catch(() => undefined)
        return response !== undefined
      })
      expect(await response?.text(), server.output).toBe(visits)
      expect(server.output).not.toContain('commit thread')
      await server.kill()
    }
  })
})

describe('the plugin of the guide to unstorage', () => {
  it('shares Nitro’s data and its cache between two servers', async (context) => {
    const project = new Project(join(root, 'nitro-storage'), process.execPath, report, signal)
    const plugin = 'plugins/storage.js'
    project.write(plugin, recipeFiles('docs/sharded-map.md', 'Nuxt and Nitro').get(plugin) as string)
    project.write(
      'routes/index.js',
      `const firstPort = defineCachedFunction(() => process.env.PORT, { name: 'port', maxAge: 3600 })
      export default defineEventHandler(async () => {
        const data = useStorage('data')
        await data.setItem('visits', (await data.getItem('visits')) + 1)
        return [await data.getItem('visits'), await firstPort()]
      })`,
    )
    const library = await (tarballs ??= pack(['hearsay'], join(root, 'tarballs'), report, signal))
    await project.install(...library, ...STANDALONE[1].packages)
    await project.run('nitro', 'build')

    const [first, second, ...gossip] = await freePorts(4)
    const addresses = gossip.map((port) => `127.0.0.1:${port}`)
    for (const [i, port] of [first, second].entries()) {
      const cluster = { HEARSAY_BIND: addresses[i] as string, ...(i > 0 && { HEARSAY_JOIN: addresses[0] as string }) }
      const env = { HOST: '127.0.0.1', PORT: String(port), ...cluster }
      const server = new TestProcess(process.execPath, [join(project.folder, '.output/server/index.mjs')], env)
      context.onTestFinished(() => server.kill())
      let response: Response | undefined
      await waitUntil('the server answers', async () => {
        response = await fetch(`http://127.0.0.1:${port}/`).catch(() => undefined)
        return response !== undefined
      })
      expect(await response?.json(), server.output).toEqual([i + 1, String(first)])
    }
  })
})
