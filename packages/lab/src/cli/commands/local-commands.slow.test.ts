import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { HEARSAY } from '../../../../../test/support/project.ts'
import { runCli, runLab } from '../../../../../test/support/run-cli.ts'
import { runProgram } from '../../../../../test/support/run-program.ts'
import { tasks } from '../../sweep/index.ts'

const folder = mkdtempSync(join(tmpdir(), 'hearsay-commands-'))
afterAll(() => rmSync(folder, { recursive: true }))

function writeTempFile(name: string, text: string): string {
  const path = join(folder, name)
  writeFileSync(path, text)
  return path
}

interface SimOutput {
  readonly scenario: { readonly seed: number }
  readonly traceHash: string
  readonly up: number
}

describe('hearsay-lab sim run', () => {
  const scenario = writeTempFile('scenario.yaml', 'nodes: 4\ndurationMs: 3000\n')

  async function simulate(...flags: string[]): Promise<SimOutput> {
    const { code, stdout, stderr } = await runLab(['sim', 'run', scenario, '--json', ...flags])
    expect([code, stderr]).toEqual([0, ''])
    return JSON.parse(stdout) as SimOutput
  }

  it('produces the same run for the same seed, and a different run for another seed', async () => {
    const first = await simulate()
    expect(first).toMatchObject({ schema: 1, up: 4, disagreements: [] })
    expect((await simulate('--seed', '1')).traceHash).toBe(first.traceHash)
    const other = await simulate('--seed', '0')
    expect(other.scenario.seed).toBe(0)
    expect(other.traceHash).not.toBe(first.traceHash)
  })

  it('writes a trace, and still prints the results if the trace cannot be written', async () => {
    const trace = join(folder, 'trace.jsonl')
    await simulate('--trace', trace)
    const [line = ''] = readFileSync(trace, 'utf8').split('\n')
    expect(() => JSON.parse(line) as unknown).not.toThrow()
    const lost = await runLab(['sim', 'run', scenario, '--trace', join(folder, 'nowhere', 'trace.json')])
    expect([lost.code, lost.stderr]).toEqual([1, expect.stringMatching(/^hearsay-lab: cannot write .*: ENOENT/m)])
    expect(lost.stdout).toMatch(/^trace hash\t\w+$/m)
  })

  it('reports rejected actions, and fails if a topic accepted none', async () => {
    const actions = '[{ kind: restart, at: 1, node: 1, downMs: 900 }, { kind: publish, at: 500, node: 1, topic: t }]'
    const file = writeTempFile('rejected.yaml', `{ nodes: 2, durationMs: 1000, properties: [], actions: ${actions} }`)
    const { code, stdout, stderr } = await runLab(['sim', 'run', file])
    expect(stdout).toMatch(/^REJECTED ACTIONS\ttopic t: 1 of 1 messages \(1 with ERR_CLOSED\)$/m)
    expect([code, stderr]).toEqual([1, expect.stringContaining('every action on topic t was rejected (ERR_CLOSED)')])
  })

  it('rejects a missing or invalid scenario', async () => {
    expect((await runLab(['sim', 'run', join(folder, 'missing.yaml')])).code).toBe(2)
    const odd = await runLab(['sim', 'run', writeTempFile('odd.yaml', 'nods: 4\n')])
    expect([odd.code, odd.stdout]).toEqual([2, ''])
    expect(odd.stderr).toMatch(/^hearsay-lab: .*nods/)
  })
})

describe('hearsay-lab sweep tasks', () => {
  it('lists all tasks, or describes one', async () => {
    const all = await runLab(['sweep', 'tasks'])
    expect(
      all.stdout
        .trimEnd()
        .split('\n')
        .map((line) => line.split('\t')[0]),
    ).toEqual(tasks.map(({ name }) => name))
    const [task] = tasks
    const one = await runLab(['sweep', 'tasks', task?.name ?? '', '--json'])
    expect(JSON.parse(one.stdout)).toMatchObject({ schema: 1, tasks: [{ name: task?.name }] })
    const rows = (await runLab(['sweep', 'tasks', task?.name ?? ''])).stdout
      .split('\n')
      .map((row) => row.split('\t')[0])
    expect(rows).toEqual(expect.arrayContaining(Object.keys(task?.parameters ?? {})))
  })

  it('suggests the closest name for an unknown task', async () => {
    expect(await runLab(['sweep', 'tasks', 'spraed'])).toEqual({
      code: 3,
      stdout: '',
      stderr: 'hearsay-lab: unknown task "spraed"; did you mean "spread"?\n',
    })
  })
})

describe('hearsay-lab sweep run', () => {
  it('never overwrites the sweep file, however its path is spelled', async () => {
    const text = 'task: spread\ngrid: { nodes: [8] }\n'
    const file = writeTempFile('grid.yaml', text)
    for (const out of [
      file,
      join(folder, '.', 'grid.yaml'),
      `${folder}/./grid.yaml`,
      `${folder}/../${folder.split('/').at(-1)}/grid.yaml`,
    ]) {
      const { code, stderr } = await runLab(['sweep', 'run', file, '--out', out, '--fresh'])
      expect([code, stderr]).toEqual([2, expect.stringContaining('would overwrite the sweep file')])
      expect(readFileSync(file, 'utf8')).toBe(text)
    }
  })
})

describe('hearsay up and monitor', () => {
  it('reject a duration that does not fit in a timer', async () => {
    for (const command of ['up', 'monitor']) {
      const { code, stderr } = await runCli([command, command === 'up' ? '--seconds' : '--timeout', '2592000'])
      expect([code, stderr]).toEqual([2, expect.stringContaining('at most 2147483')])
    }
  })
})

describe('hearsay-lab experiment and claims', () => {
  it('list their entries and reject an unknown id', async () => {
    const list = await runLab(['experiment', 'list'])
    expect([list.code, list.stdout]).toEqual([0, expect.stringMatching(/^infect-and-die\t\d+\t/m)])
    expect(await runLab(['experiment', 'run', 'infect-and-dye'])).toEqual({
      code: 2,
      stdout: '',
      stderr: 'hearsay-lab: unknown experiment "infect-and-dye"; did you mean "infect-and-die"?\n',
    })
    const claims = await runLab(['claims', '--section', 'A1', '--json'])
    const { entries } = JSON.parse(claims.stdout) as { entries: { section: string }[] }
    expect(new Set(entries.map(({ section }) => section))).toEqual(new Set(['A1']))
  })

  it('fail before running if the report directory cannot be created', async () => {
    const path = join(writeTempFile('file', ''), 'reports')
    const { code, stderr } = await runLab(['experiment', 'run', 'infect-and-die', '--report', path])
    expect([code, stderr, existsSync(path)]).toEqual([2, expect.stringMatching(/cannot create the directory/), false])
  })

  it('print the results even if writing the report fails', async () => {
    const path = join(folder, 'reports')
    const running = runLab(['experiment', 'run', 'infect-and-die', '--scale', '0.05', '--report', path])
    while (!existsSync(path)) await new Promise((resolve) => setImmediate(resolve))
    rmSync(path, { recursive: true })
    const { code, stdout, stderr } = await running
    expect([code, stdout]).toEqual([1, expect.stringMatching(/^infect-and-die\tlast-hop-f4\t/m)])
    expect(stderr).toMatch(/^hearsay-lab: cannot write .*\/reports\/experiments-\w+\.html: ENOENT/m)
  })
})

describe('hearsay config print and validate', () => {
  it('show the origin of each setting and hide the key', async () => {
    const file = writeTempFile('print.yaml', `name: a\nkey: ${'QUJD'.repeat(8)}\njoin: [10.0.0.1, 10.0.0.2]\n`)
    const { code, stdout } = await runCli(['config', 'print', '--config', file, '--name', 'b', '--origins'])
    expect([code, stdout.split('\n')]).toEqual([
      0,
      [`join\t10.0.0.1, 10.0.0.2\t${file}:3`, `key\t(hidden)\t${file}:2`, 'name\tb\t--name', ''],
    ])
    const json = await runCli(['config', 'print', '--config', file, '--json'])
    expect(json.stdout).not.toContain('QUJD')
    expect(JSON.parse(json.stdout)).toMatchObject({ schema: 1, settings: [{}, {}, { key: 'name', value: 'a' }] })
  })

  it('validate each file separately', async () => {
    const good = writeTempFile('good.yaml', 'name: a\n')
    const bad = writeTempFile('bad.yaml', 'swim: { probeTimeoutMs: 5000 }\n')
    expect(await runCli(['validate', good])).toEqual({ code: 0, stdout: `${good}\tvalid\n`, stderr: '' })
    const { code, stdout, stderr } = await runCli(['validate', good, bad])
    expect([code, stderr]).toEqual([2, 'hearsay: 1 of 2 files are invalid\n'])
    expect(stdout).toContain(`${bad}\t${bad}: swim.probeTimeoutMs is 5000`)
  })
})

describe('hearsay agent', () => {
  it('rejects invalid settings and names their origin', async () => {
    const file = writeTempFile('agent.yaml', 'name: a\nbind: nowhere:1\n')
    const cases: [args: string[], code: number, pattern: RegExp][] = [
      [
        ['--config', writeTempFile('typo.yaml', 'nmae: a\n')],
        2,
        /typo\.yaml:1: unknown key "nmae"; did you mean "name"\?/,
      ],
      [['--config', join(folder, 'missing.yaml')], 2, /missing\.yaml: cannot be read/],
      [['--config', file, '--http', 'off'], 2, /"nowhere" is not a numeric IP address/],
      [['--config', file, '--bind', '0.0.0.0:0'], 6, /lets anyone who can reach it join/],
      [['--bind', '127.0.0.1:0', '--http', '0.0.0.0:0'], 6, /HTTP on 0\.0\.0\.0 is reachable from other hosts/],
      [['--log-level', 'loud'], 2, /--log-level: logLevel is "loud", but must be one of debug, info, warn, error/],
      [['--swim', 'probeTimeoutMs=5000'], 2, /probeTimeoutMs is 5000, but must be at most probeIntervalMs/],
      [['--key', 'abc'], 2, /16, 24 or 32/],
    ]
    for (const [args, code, message] of cases) {
      const end = await runProgram(process.execPath, [HEARSAY, 'agent', ...args])
      expect([args, end.code, end.stdout, end.stderr]).toEqual([args, code, '', expect.stringMatching(message)])
    }
  })
})
