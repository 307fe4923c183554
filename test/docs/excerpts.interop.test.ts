import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'
import { afterAll, beforeEach, describe, expect, it } from 'vitest'
import { PostgresServer } from '../support/postgres-server.ts'
import { requirePrivateMachine, runOnPrivateMachine } from '../support/private-machine.ts'
import { builtScript, inProject, PROJECT } from '../support/project.ts'
import type { ProgramResult } from '../support/run-program.ts'
import { requirePeer } from '../support/skips.ts'
import { type Block, blocksOf, moduleOf, treatmentOf } from './blocks.ts'
import { HOSTS, PROGRAMS } from './excerpts/servers.ts'
import { markdownBelow } from './pages.ts'

/** Gives the runner the variables of an excerpt that it uses afterwards. */
const EXPORTS = `export const scope = {
  node: typeof node === 'undefined' ? undefined : node,
  app: typeof app === 'undefined' ? undefined : app,
}`

const excerpts = markdownBelow('.')
  .flatMap((page) => blocksOf(page, readFileSync(inProject(page), 'utf8')))
  .filter((block) => treatmentOf(block) === 'excerpt')

let postgres: Promise<PostgresServer> | undefined

beforeEach((context) => {
  requirePrivateMachine(context)
  for (const program of [...PROGRAMS, 'postgresql', 'openssl'] as const) requirePeer(program, context)
})

afterAll(async () => (await postgres)?.[Symbol.asyncDispose]())

describe.concurrent('an excerpt in the documentation', () => {
  it.for(excerpts.map((block) => [`${block.page}:${block.line}`, block] as const))('runs: %s', async ([, block]) => {
    const { code, stdout, stderr } = await run(block)
    expect(code, stdout + stderr).toBe(0)
    expect(stdout).toContain('the excerpt has ended')
  })

  it.for([
    ['throws', "await node.store('')", 'HearsayError'],
    ['leaves a rejection unhandled', "void node.store('')", 'HearsayError'],
    ['throws on SIGTERM', "process.once('SIGTERM', () => void JSON.parse(''))", 'SyntaxError'],
    ['joins from loopback', "await createNode({ join: '10.0.0.1', key: process.env.HEARSAY_KEY })", 'cannot reach'],
  ])('fails if it compiles but %s', async ([, source, message]) => {
    const { code, stderr } = await run(blocksOf('page.md', `\`\`\`ts\n${source}\n\`\`\`\n`)[0] as Block)
    expect(stderr).toContain(message)
    expect(code).toBe(1)
  })
})

/** Runs an excerpt against the built packages, on a machine of its own. */
async function run(block: Block): Promise<ProgramResult> {
  mkdirSync(inProject('node_modules/.cache'), { recursive: true })
  const folder = mkdtempSync(inProject('node_modules/.cache/hearsay-excerpt-'))
  try {
    const source = moduleOf(block)
    const outfile = join(folder, 'excerpt.mjs')
    await build({
      stdin: { contents: `${source}\n${EXPORTS}`, loader: 'ts', resolveDir: folder },
      banner: { js: 'globalThis.hasStarted = true;' },
      outfile,
      absWorkingDir: PROJECT,
      bundle: true,
      treeShaking: false,
      packages: 'external',
      alias: { 'hearsay-common': inProject('packages/common/src') },
      format: 'esm',
      target: 'node26',
      tsconfigRaw: {},
    })
    const { host } = await (postgres ??= PostgresServer.start()) // its Unix socket is reachable from every machine
    const env = { HEARSAY_KEY: Buffer.alloc(32, 1).toString('base64'), PGHOST: host, PGUSER: 'postgres' }
    const command = [process.execPath, builtScript('test/docs/excerpts/excerpt-process.js'), outfile, source]
    return await runOnPrivateMachine({ hosts: HOSTS, folders: ['/var/lib', '/run'] }, command, {
      env,
      timeoutMs: 120_000, // only stops an excerpt that hangs
    })
  } finally {
    rmSync(folder, { recursive: true })
  }
}
