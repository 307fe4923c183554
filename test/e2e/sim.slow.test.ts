import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { HEARSAY_LAB } from '../support/project.ts'
import { type ProgramResult, runProgram } from '../support/run-program.ts'

/** A partition long enough to cause a false death, and an unrelated fault. */
const OUTAGE = `
seed: 5
nodes: 6
durationMs: 40000
faults:
  - { kind: pause, at: 3000, nodes: [4], durationMs: 200 }
  - { kind: partition, at: 8000, groups: [[0, 1, 2, 3, 4], [5]], durationMs: 20000 }
properties:
  - never: false-death
`

const folder = mkdtempSync(join(tmpdir(), 'hearsay-sim-'))
const REPLAY_FILE = 'outage-5.replay.json'

function sim(...args: readonly string[]): Promise<ProgramResult> {
  return runProgram(process.execPath, [HEARSAY_LAB, 'sim', ...args], { cwd: folder })
}

/** Returns the value in a row of the output. */
function cell({ stdout }: ProgramResult, row: string): string | undefined {
  const line = stdout.split('\n').find((text) => text.startsWith(`${row}\t`))
  return line?.slice(row.length + 1)
}

/** Writes a copy of the replay file with some fields changed, and returns its name. */
function changed(name: string, change: Readonly<Record<string, unknown>>): string {
  const replayFile = JSON.parse(readFileSync(join(folder, REPLAY_FILE), 'utf8')) as Record<string, unknown>
  writeFileSync(join(folder, name), JSON.stringify({ ...replayFile, ...change }))
  return name
}

let failed: ProgramResult
beforeAll(async () => {
  writeFileSync(join(folder, 'outage.yaml'), OUTAGE)
  failed = await sim('run', 'outage.yaml')
})
afterAll(() => rmSync(folder, { recursive: true }))

describe('hearsay-lab sim run', () => {
  it('writes a replay file for a failed run, and prints the command to replay it', async () => {
    expect([failed.code, failed.stderr]).toEqual([1, expect.stringMatching(/Fault: .*A property is violated/s)])
    expect(cell(failed, 'violated')).toMatch(/^never\/false-death at \d+/)
    expect(cell(failed, 'replay with')).toBe(`hearsay-lab sim replay ${REPLAY_FILE}`)
    const again = await sim('replay', REPLAY_FILE)
    expect([again.code, again.stderr]).toEqual([0, failed.stderr])
    expect(cell(again, 'same violation')).toBe('yes')
    expect(cell(again, 'same trace hash')).toBe('yes')
  })

  it('shrinks the replay file with --shrink', async () => {
    const end = await sim('run', 'outage.yaml', '--shrink', '--replay-file', 'small.json', '--json')
    expect(end.code).toBe(1)
    const { shrunk } = JSON.parse(end.stdout) as { shrunk: { faults: number; isMinimal: boolean } }
    expect(shrunk).toMatchObject({ faults: 1, isMinimal: true })
    expect((await sim('replay', 'small.json')).code).toBe(0)
  })

  it('writes a replay file for a passing run only with --replay-file', async () => {
    const scenario = OUTAGE.replace('never: false-death', 'sometimes: suspicion')
    writeFileSync(join(folder, 'good.yaml'), scenario)
    const end = await sim('run', 'good.yaml')
    expect([end.code, cell(end, 'violated'), cell(end, 'replay file')]).toEqual([0, 'nothing', undefined])
    expect((await sim('run', 'good.yaml', '--replay-file', 'good.json')).code).toBe(0)
    expect((await sim('replay', 'good.json')).code).toBe(0)
  })

  it('names a file that it cannot write', async () => {
    mkdirSync(join(folder, 'a-folder.json'))
    const { code, stderr } = await sim('run', 'outage.yaml', '--replay-file', 'a-folder.json')
    expect([code, stderr]).toEqual([1, expect.stringMatching(/^hearsay-lab: cannot write a-folder\.json: /)])
  })

  it('compares two runs with --check-determinism', async () => {
    const end = await sim('run', 'outage.yaml', '--check-determinism')
    expect([end.code, cell(end, 'two runs with the same seed')]).toEqual([0, 'identical'])
  })
})

describe('hearsay-lab sim replay', () => {
  it('warns about a replay file from another version, but replays it', async () => {
    const { code, stderr } = await sim('replay', changed('old.json', { commit: '0.0.9' }))
    expect([code, stderr]).toEqual([0, expect.stringContaining('old.json was written by 0.0.9')])
  })

  it('fails if the run differs from the recording', async () => {
    const end = await sim(
      'replay',
      changed('other.json', { traceHash: '0123456789abcdef', fingerprint: 'never/death' }),
    )
    expect(end.code).toBe(1)
    expect(cell(end, 'same violation')).toBe('no, expected never/death')
    expect(cell(end, 'same trace hash')).toBe('no, expected 0123456789abcdef')
  })

  it('stops at the given point, and picks the trace format by file extension', async () => {
    const end = await sim('replay', REPLAY_FILE, '--until', '5s', '--trace', 'trace.jsonl')
    expect([end.code, cell(end, 'violated')]).toEqual([0, 'nothing so far'])
    const events = cell(end, 'simulated events') as string
    const byNumber = await sim('replay', REPLAY_FILE, '--events', events, '--trace', 'trace.json')
    expect(cell(byNumber, 'trace hash')).toBe(cell(end, 'trace hash'))
    const lines = readFileSync(join(folder, 'trace.jsonl'), 'utf8').trim().split('\n')
    const last = JSON.parse(lines.at(-1) as string) as { at: number }
    expect(last.at).toBeLessThanOrEqual(5000)
    const perfetto = JSON.parse(readFileSync(join(folder, 'trace.json'), 'utf8')) as { otherData: { entries: number } }
    expect(perfetto.otherData.entries).toBe(lines.length)
  })

  it('forks a run with other seeds and counts the failures', async () => {
    const early = await sim('replay', REPLAY_FILE, '--until', '8000', '--fork', '4')
    expect([early.code, early.stdout.split('\n')[0]]).toEqual([0, 'never/false-death\t4\t4\t100.0 %\t51.0 %\t100.0 %'])
    const { all } = JSON.parse(
      (await sim('replay', REPLAY_FILE, '--events', '10', '--fork', '3', '--json')).stdout,
    ) as {
      all: object
    }
    expect(all).toMatchObject({ failures: 3, tries: 3, high: 1 })
  })

  it('replays a seed of a scenario', async () => {
    const end = await sim('replay', '5', '--scenario', 'outage.yaml')
    const replayFile = JSON.parse(readFileSync(join(folder, REPLAY_FILE), 'utf8')) as { traceHash: string }
    expect([end.code, cell(end, 'trace hash')]).toEqual([1, replayFile.traceHash])
  })

  it('rejects invalid arguments with a specific message', async () => {
    const cases: [string[], RegExp][] = [
      [['5'], /replaying seed 5 requires --scenario/],
      [['five', '--scenario', 'outage.yaml'], /five is not a seed/],
      [['gone.json'], /cannot read gone\.json/],
      [['outage.yaml'], /outage\.yaml: invalid JSON/],
      [[changed('seedless.json', { seed: null })], /seedless\.json: seed: /],
      [[changed('bare.json', { options: {} })], /bare\.json: options\.nodes: missing/],
      [[REPLAY_FILE, '--fork', '3'], /--fork needs a stopping point/],
      [[REPLAY_FILE, '--fork', '3', '--until', '30000'], /fails before the fork point/],
      [[REPLAY_FILE, '--until', '1', '--events', '1'], /cannot be combined/],
      [[REPLAY_FILE, '--until', '40001'], /the run ends at 40000 ms/],
      [[REPLAY_FILE, '--trace', 'trace.txt'], /must end in \.json .* or \.jsonl/],
    ]
    for (const [args, reason] of cases) {
      expect(await sim('replay', ...args)).toMatchObject({ code: 2, stderr: expect.stringMatching(reason) as string })
    }
  })
})
