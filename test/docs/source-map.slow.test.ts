import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { TestProcess } from '../support/child-process.ts'
import { builtScript, PROJECT } from '../support/project.ts'
import { runProgram } from '../support/run-program.ts'
import { waitUntil } from '../support/wait-until.ts'
import { rows } from './source-map.ts'
import { REQUIRED_FUNCTIONS } from './source-map-functions.ts'
import { bySize } from '../support/size.ts'

/** A command's output, and the functions that it called. */
interface Run {
  readonly stdout: string
  readonly called: ReadonlySet<string>
}

/** The parts of the output of `experiment run --json` that this test reads. */
interface ExperimentOutput {
  readonly results: readonly { outcome: string; claims: readonly { measured: { value: number | null } }[] }[]
}

const SCRIPT = builtScript('test/docs/lab-coverage-process.js')
const folder = mkdtempSync(join(tmpdir(), 'hearsay-source-map-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const runs = new Map<string, Promise<Run>>()

/** Runs a command at its smallest size. Rows that have the same command share one run. */
function run(command: string): Promise<Run> {
  const started = runs.get(command) ?? start(command, join(folder, `${runs.size}.txt`))
  runs.set(command, started)
  return started
}

async function start(command: string, file: string): Promise<Run> {
  const args = [SCRIPT, file, ...command.split(' ').slice(1)]
  let stdout = ''
  if (command.includes(' playground')) await visitPlayground(args)
  else if (command.includes(' experiment run ')) stdout = await runExperiments(args)
  else {
    if (command.includes(' study run ')) args.push('--small')
    const result = await runProgram(process.execPath, args, { cwd: PROJECT, env: { HEARSAY_DATA: undefined } })
    expect(result.code, result.stderr).toBe(0)
    stdout = result.stdout
  }
  return { stdout, called: new Set(readFileSync(file, 'utf8').split('\n')) }
}

/** Claims may fail at this size, but each must be measured. The check `lab-commands` runs the sizes on the page. */
async function runExperiments(args: readonly string[]): Promise<string> {
  const flags = ['--scale', '0.000001', '--workers', '1', '--json'] // the coverage leaves out worker threads
  const { stdout, stderr } = await runProgram(process.execPath, [...args, ...flags])
  expect(stdout, stderr).not.toBe('')
  for (const { outcome, claims } of (JSON.parse(stdout) as ExperimentOutput).results) {
    expect(outcome, stderr).toBe('finished')
    expect(claims.filter(({ measured }) => measured.value === null)).toEqual([])
  }
  return stdout
}

async function visitPlayground(args: readonly string[]): Promise<void> {
  const server = new TestProcess(process.execPath, args)
  try {
    const url = (): string | undefined => /^http:\S+(?=\n)/m.exec(server.output)?.[0]
    await waitUntil('it has printed its URL', () => url() !== undefined, { seen: () => server.output })
    expect(await (await fetch(url() ?? '')).text()).toMatch(/<title>.*playground/i)
    server.signal('SIGINT')
    await server.closed
  } finally {
    await server.kill()
  }
}

describe.concurrent('the commands in docs/lab.md', () => {
  // The studies and experiments have tests of their own, so most rows run only at night.
  const quick = rows.filter(({ duration }) => /^[12] s|^Until/.test(duration))

  it.each(bySize(quick, rows))('runs "$subject" with $command', async ({ subject, command }) => {
    const { called } = await run(command)
    expect(REQUIRED_FUNCTIONS[subject]?.filter((name) => !called.has(name))).toEqual([])
  })

  it.each(['experiment', 'study'])('requires no function that runs when the code of each %s loads', async (kind) => {
    const { called } = await run(`hearsay-lab ${kind} list`)
    expect(Object.values(REQUIRED_FUNCTIONS).flatMap((names) => names.filter((name) => called.has(name)))).toEqual([])
  })

  it('is right that CRDTs use Plumtree and HyParView, and that topics and stores do not', async () => {
    const usesBoth = async (study: string): Promise<boolean[]> => {
      const { called } = await run(`hearsay-lab study run ${study}`)
      const layers = ['plumtree/plumtree', 'hyparview/hyparview']
      return layers.map((layer) => called.has(`hearsay/src/replication/overlay/protocol/${layer} onMessage`))
    }
    expect(await usesBoth('flash-sale')).toEqual([true, true])
    expect(await usesBoth('multi-region')).toEqual([false, false])
  })

  it('describes the results of its scenario files', async () => {
    const partition = await run('hearsay-lab sim run examples/partition.yaml')
    expect(partition.stdout).toContain('have every write\t5 nodes\nrejected writes\t1 ')
    const storm = await run('hearsay-lab sim run examples/storm.yaml')
    expect(storm.stdout).toMatch(/^false suspicions\t[1-9]\d* times?\t0 times\nfalse failures\t.*\t0 times$/m)
    const burst = await run('hearsay-lab sim run examples/topic-burst.yaml')
    expect(burst.stdout).toMatch(/^have every message\t5 [^]*^false suspicions\t0 /m)
  })
})
