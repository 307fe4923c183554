import { mkdtempDisposableSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { readScenario } from '../../experiments/scenario/read-scenario.ts'
import { parseSweep } from '../../sweep/plan/sweep-file.ts'
import { readInput } from './files.ts'

it('rejects a scenario of 3 GB without reading it', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'hearsay-input-'))
  const path = join(folder.path, 'huge.yaml')
  writeFileSync(path, '')
  truncateSync(path, 3e9)
  await expect(readInput(path, 'scenario')).rejects.toThrow('huge.yaml exceeds the size limit of 4 MiB')
})

it('reads durations and booleans in a scenario, but leaves names alone', () => {
  const scenario = (duration: string, at: string, no: string): unknown =>
    readScenario(
      `durationMs: ${duration}\noptions: { compress: ${no} }\nactions: [{ kind: publish, at: ${at}, node: 0, topic: no }]`,
      's.yaml',
    )
  expect(scenario('1m30s', '2s', 'no')).toEqual(scenario('90000', '2000', 'false'))
  expect(readScenario('options: { label: no, tags: { waitMs: 2s, on: yes } }', 's.yaml').options).toMatchObject({
    label: 'no',
    tags: { waitMs: '2s', on: 'yes' },
  })
})

it('rejects an empty scenario, as a failed command leaves it', () => {
  expect(() => readScenario('', 's.yaml')).toThrow('s.yaml: the file is empty')
})

it('reads durations in a sweep', () => {
  const { axes } = parseSweep('task: spread\ngrid: { latencyMs: [5, 20ms, 0.1s] }', 's.yaml')
  expect(axes).toEqual([{ name: 'latencyMs', values: [5, 20, 100] }])
})
