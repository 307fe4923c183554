import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { failuresOf, runStudy, type StudyRun } from '../run-study.ts'
import { Player, playSecond } from './playback.ts'
import { study } from './study.ts'

const measured = (run: StudyRun, name: string): number => run.measurements[name]?.value ?? Number.NaN
const radio = { cells: 1, cellOf: () => 0, linkKbps: (i: number) => (i === 0 ? 100 : 1e6), capacityKbps: () => 2500 }

describe('the live-streaming study', () => {
  let run: StudyRun
  beforeAll(async () => {
    run = await runStudy(study, { size: 'small', data: process.env['HEARSAY_DATA'] })
  })

  it('keeps its guarantees, which the baseline does not', () => {
    expect(failuresOf(run)).toEqual([])
    expect(measured(run, 'sketch-high-lies-misled-segments')).toBeGreaterThan(0)
  })

  it('has older reports with longer rounds, and a lower bitrate in congested cells', async () => {
    const other = await runStudy(study, { size: 'small', parameters: { roundS: 30, steady: 1, congestion: 0.95 } })
    expect(measured(other, 'report-age-p90-s')).toBeGreaterThan(measured(run, 'report-age-p90-s'))
    expect(measured(other, 'gossip-bitrate-kbps')).toBeLessThan(measured(run, 'gossip-bitrate-kbps'))
  })

  it('detects a policy that oscillates', () => {
    let turn = 0
    const player = new Player({ record() {}, choose: () => turn++ % 2 }, 6)
    for (let atS = 0; atS < 10; atS++) playSecond([player], { ...radio, linkKbps: () => 1e6 }, atS)
    expect(player.counts.flaps).toBeGreaterThan(0)
  })

  it('divides the capacity that a slow viewer cannot use among the others', () => {
    const rates: number[] = []
    const players = [0, 1, 2].map((i) => new Player({ record: (kbps) => (rates[i] ??= kbps), choose: () => 1 }, 6))
    for (let atS = 0; atS < 11; atS++) playSecond(players, radio, atS)
    expect(rates.map(Math.round)).toEqual([100, 1200, 1200])
  })

  it('names the file and line of a malformed trace', async () => {
    const data = mkdtempSync(join(tmpdir(), 'hearsay-traces-'))
    onTestFinished(() => rmSync(data, { recursive: true }))
    writeFileSync(join(data, 'bandwidth-4g.csv'), 'trace,duration_ms,kbps\n0,1000,5\n0,1000,fast\n')
    await expect(runStudy(study, { size: 'small', data })).rejects.toThrow('bandwidth-4g.csv:3: "kbps"')
  })
})
