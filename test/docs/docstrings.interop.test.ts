import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { requirePrivateMachine, runOnPrivateMachine } from '../support/private-machine.ts'
import { builtScript, inProject } from '../support/project.ts'
import type { ProgramResult } from '../support/run-program.ts'
import { requirePeer } from '../support/skips.ts'
import { allExamples, type Example, PRELUDE } from './docstring-examples.ts'
import { HOSTS, PROGRAMS } from './excerpts/servers.ts'

/** An example that opens a port gets a machine of its own. The others share a few, and run in virtual time. */
const OPENS_PORTS =
  /(?<!\.)createNode\(|createAgent\(|\bagent\.|etcdStore\(|new Server\(|\.listen\(|sharedNode\(|operator\.(?:key|pub)/
const SHARED_MACHINES = 4

/** A loop over an endless stream. The streams of a query and of a key rotation end by themselves. */
const ENDLESS_LOOP = /(for await \(const .*? of )(?!.*(?:query|\.ask|\.rotate)\b)(.*?)(\) (?:\{$|console|await))/gm

/** The API reference has the library, the agent and the lab's population models. */
const examples = allExamples().filter(({ origin }) => !/^packages\/lab\/src\/(?!population)/.test(origin))
const broken = [
  "await node.store('')",
  "void node.store('')",
  "for await (const _ of topic) console.log(await node.store(''))",
].map((body) => ({ origin: body, body }))
const sharing = examples.filter(({ body }) => !OPENS_PORTS.test(body))
const batches = [
  ...Array.from({ length: SHARED_MACHINES }, (_, i) => sharing.filter((_example, j) => j % SHARED_MACHINES === i)),
  ...examples.filter((example) => !sharing.includes(example)).map((example) => [example]),
]
const all = [...examples, ...broken]

mkdirSync(inProject('node_modules/.cache'), { recursive: true })
const folder = mkdtempSync(inProject('node_modules/.cache/hearsay-docstrings-'))
const fileOf = (example: Example, extension: string): string => join(folder, `${all.indexOf(example)}.${extension}`)

beforeAll(async () => {
  for (const example of all) writeFileSync(fileOf(example, 'ts'), moduleOf(example))
  await build({
    entryPoints: all.map((example) => fileOf(example, 'ts')),
    outdir: folder,
    outExtension: { '.js': '.mjs' },
    format: 'esm',
    target: 'node26',
    tsconfigRaw: {},
  })
})

beforeEach((context) => {
  requirePrivateMachine(context)
  for (const program of PROGRAMS) requirePeer(program, context)
})

afterAll(() => rmSync(folder, { recursive: true }))

describe.concurrent('the examples in the API reference', () => {
  const titleOf = (batch: Example[]): string =>
    batch[0]?.origin + (batch.length > 1 ? ` and ${batch.length - 1} more` : '')

  it.for(batches.map((batch) => [titleOf(batch), batch] as const))('run: %s', async ([, batch]) => {
    const { code, stdout, stderr } = await run(batch)
    expect(code, stderr).toBe(0)
    expect(stdout).toContain(`${batch.length} examples have ended`)
  })

  it.for(broken)('fail like $body', async (example) => {
    const { code, stderr } = await run([example])
    expect(stderr).toContain('HearsayError')
    expect(code).toBe(1)
  })
})

/**
 * An endless loop ends after its first item, and each timer fires once, after the example. The function returns the
 * example's plugin `setup`, if it defines one.
 */
function moduleOf({ origin, body }: Example): string {
  return `${PRELUDE}
export const [origin, source] = ${JSON.stringify([origin, body])}
export async function run(first, setTimeout, setInterval = setTimeout) {
${body.replaceAll(ENDLESS_LOOP, '$1first($2)$3')}
return typeof setup === 'function' ? setup : undefined
}`
}

function run(batch: readonly Example[]): Promise<ProgramResult> {
  const script = builtScript('test/docs/excerpts/docstring-process.js')
  const command = [process.execPath, script, ...batch.map((example) => fileOf(example, 'mjs'))]
  const env = { HEARSAY_KEY: Buffer.alloc(32, 1).toString('base64') }
  return runOnPrivateMachine({ hosts: HOSTS, folders: ['/var/lib', '/run'] }, command, { env })
}
