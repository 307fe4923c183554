import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import type { RecordingEnv } from '../../../core/recording-env.ts'
import { SWIM_TAGS } from '../../../core/tags.ts'
import type { StreamPing } from './messages.ts'
import type { SwimOptions } from './options.ts'
import type { Swim } from './swim.ts'
import { alive, cluster } from '../../../../../../test/support/swim-bench.ts'

const SUSPECT = { tag: SWIM_TAGS.suspect, incarnation: 1, node: 'a' } as const

/** A node that knows of others, and never probes in the time of these tests. */
function quiet(members: number, overrides: Partial<SwimOptions> = {}): { swim: Swim; env: RecordingEnv } {
  return cluster(members, { probeIntervalMs: 1_000_000, suspicionMult: 4, probeTimeoutMs: 500, ...overrides })
}

function looks(env: RecordingEnv): StreamPing[] {
  return env
    .takeSent()
    .filter(({ message }) => message.tag === SWIM_TAGS.streamPing)
    .map(({ message }) => message as StreamPing)
}

function refuse(swim: Swim, env: RecordingEnv): number {
  const sent = looks(env)
  for (const message of sent) {
    swim.onEvent({ type: 'undeliverable', to: 1 as PeerId, message, reason: 'refused', refused: true } as {
      type: string
    })
  }
  return sent.length
}

function stateOf(swim: Swim): string | undefined {
  return swim.find('a')?.state
}

/** A cluster in which a was suspected with evidence, and has refuted it. */
function refuted(): { swim: Swim; env: RecordingEnv } {
  const { swim, env } = quiet(4)
  swim.onMessage(2 as PeerId, { ...SUSPECT, from: 'b', refused: true })
  refuse(swim, env)
  env.advance(swim, 200)
  alive(swim, 1, 2)
  return { swim, env }
}

describe('evidence that a process is gone', () => {
  it('makes others look at once, and the verdict fall after one probe time-out in all', () => {
    const { swim, env } = quiet(4)
    swim.onMessage(2 as PeerId, { ...SUSPECT, from: 'b', refused: true })
    expect(refuse(swim, env)).toBe(1)
    env.advance(swim, 399)
    expect(looks(env)).toEqual([])
    env.advance(swim, 2)
    expect(refuse(swim, env)).toBe(1) // the last look
    env.advance(swim, 90)
    expect(stateOf(swim)).toBe('suspect')
    env.advance(swim, 20)
    expect(stateOf(swim)).toBe('dead')
  })

  it('counts for nothing when the suspect answers the last look', () => {
    const { swim, env } = quiet(4)
    swim.onMessage(2 as PeerId, { ...SUSPECT, from: 'b', refused: true })
    refuse(swim, env)
    env.advance(swim, 401)
    const [last] = looks(env)
    swim.onMessage(1 as PeerId, { tag: SWIM_TAGS.streamAck, sequence: last?.sequence ?? 0 })
    env.advance(swim, 5000)
    expect(stateOf(swim)).toBe('suspect')
  })

  it('is not one member’s word alone, nor ours alone', () => {
    const { swim, env } = quiet(4)
    swim.onMessage(2 as PeerId, { ...SUSPECT, from: 'b', refused: true })
    swim.onMessage(3 as PeerId, { ...SUSPECT, from: 'c', refused: true })
    const [look] = looks(env)
    swim.onMessage(1 as PeerId, { tag: SWIM_TAGS.streamAck, sequence: look?.sequence ?? 0 }) // us it answers
    env.advance(swim, 5000)
    expect(stateOf(swim)).toBe('suspect')
    const alone = quiet(4)
    alone.swim.onMessage(2 as PeerId, { ...SUSPECT, from: 'b' })
    expect(looks(alone.env)).toEqual([]) // nobody was refused
  })

  it('does not outlive a refutation', () => {
    const { swim, env } = refuted()
    env.advance(swim, 400)
    expect(refuse(swim, env)).toBe(0)
    env.advance(swim, 30_000)
    expect(stateOf(swim)).toBe('alive')
  })

  it('of a suspicion that was refuted does not count against the next one', () => {
    const { swim, env } = refuted()
    swim.onMessage(2 as PeerId, { ...SUSPECT, incarnation: 2, from: 'b' }) // nobody was refused this time
    env.advance(swim, 400)
    expect(refuse(swim, env)).toBe(0)
    env.advance(swim, 5000)
    expect(stateOf(swim)).toBe('suspect')
  })

  it('is looked for once more at the end, however many were refused', () => {
    const { swim, env } = quiet(4)
    for (const from of ['b', 'c', 'd']) {
      swim.onMessage(2 as PeerId, { ...SUSPECT, from, refused: true })
      refuse(swim, env)
    }
    env.advance(swim, 401)
    expect(looks(env)).toHaveLength(1)
  })

  it('is ignored where it is switched off', () => {
    const { swim, env } = quiet(4, { refusalEvidence: false })
    swim.onMessage(2 as PeerId, { ...SUSPECT, from: 'b', refused: true })
    expect(looks(env)).toEqual([])
  })
})
