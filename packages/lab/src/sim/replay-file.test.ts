import { Rng } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { RANDOM_FAULTS, randomSchedule } from '../../../hearsay/src/sim/faults/random-schedule.ts'
import {
  type ReplayFile,
  REPLAY_FILE_SCHEMA,
  createReplayFile,
  parseReplayFile,
  stringifyReplayFile,
} from './replay-file.ts'

const REPLAY: ReplayFile = createReplayFile({
  commit: '0123456789abcdef0123456789abcdef01234567',
  seed: 2 ** 52 + 1,
  options: {
    nodes: 5,
    network: { latency: { kind: 'uniform', minMs: 1, maxMs: 2 }, loss: 0 },
    tags: ['a', null, true],
  },
  schedule: randomSchedule(new Rng(1), { nodes: 5, durationMs: 60_000, intensity: 30, kinds: RANDOM_FAULTS }),
  fingerprint: 'always/calm',
  traceHash: '0123456789abcdef',
})

describe('replay files', () => {
  it('serialize to one line and round-trip', () => {
    expect(stringifyReplayFile(REPLAY)).not.toContain('\n')
    expect(parseReplayFile(stringifyReplayFile(REPLAY))).toEqual(REPLAY)
    expect(REPLAY.schema).toBe(REPLAY_FILE_SCHEMA)
  })

  it('can describe a passing run', () => {
    expect(parseReplayFile(stringifyReplayFile({ ...REPLAY, fingerprint: null })).fingerprint).toBeNull()
  })

  it('reject an invalid field by name', () => {
    const invalid: [string, Record<string, unknown>][] = [
      ['schema', { schema: 'hearsay-replay/2' }],
      ['commit', { commit: '' }],
      ['seed', { seed: 1.5 }],
      ['seed', { seed: '1' }],
      ['options', { options: [] }],
      ['schedule', { schedule: undefined }],
      ['schedule[0].nodes', { schedule: [{ kind: 'crash', at: 1 }] }],
      ['fingerprint', { fingerprint: 5 }],
      ['traceHash', { traceHash: '0123' }],
      ['extra', { extra: 1 }],
    ]
    for (const [field, change] of invalid) {
      expect(() => parseReplayFile(JSON.stringify({ ...REPLAY, ...change })), field).toThrow(`${field}: `)
    }
    expect(() => parseReplayFile('[]')).toThrow('replay file: ')
    expect(() => parseReplayFile('{')).toThrow(SyntaxError)
  })

  it('reject values that JSON cannot represent', () => {
    const lossy: [string, unknown][] = [
      ['options.latency', { latency: () => 1 }],
      ['options.deep.list[1]', { deep: { list: [1, Number.NaN] } }],
      ['options.gone', { gone: undefined }],
    ]
    for (const [field, options] of lossy) {
      const { schema: _schema, ...parts } = REPLAY
      expect(() => createReplayFile({ ...parts, options: options as ReplayFile['options'] }), field).toThrow(
        `${field}: `,
      )
    }
  })
})
