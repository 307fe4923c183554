import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../core/env.ts'
import type { RecordingEnv } from '../../core/recording-env.ts'
import { type StreamPing, SWIM_TAGS } from './messages.ts'
import type { SwimOptions } from './options.ts'
import type { Swim } from './swim.ts'
import { alive, cluster } from '../../../../../test/support/swim-fixture.ts'

const SUSPECT = { tag: SWIM_TAGS.suspect, incarnation: 1, node: 'a' } as const

/** Starts a node with known members that does not probe during the test. */
function quiet(members: number, overrides: Partial<SwimOptions> = {}): { swim: Swim; env: RecordingEnv } {
  return cluster(members, { probeIntervalMs: 1_000_000, suspicionMult: 4, probeTimeoutMs: 500, ...overrides })
}

function checks(env: RecordingEnv): StreamPing[] {
  return env
    .takeSent()
    .filter(({ message }) => message.tag === SWIM_TAGS.streamPing)
    .map(({ message }) => message as StreamPing)
}

function refuse(swim: Swim, env: RecordingEnv): number {
  const sent = checks(env)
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

/** Returns a node that suspected member a after a refusal, which a has since refuted. */
function refuted(): { swim: Swim; env: RecordingEnv } {
  const { swim, env } = quiet(4)
  swim.onMessage(2 as PeerId, { ...SUSPECT, from: 'b', refused: true })
  refuse(swim, env)
  env.advance(swim, 200)
  alive(swim, 1, 2)
  return { swim, env }
}

describe('refusal evidence', () => {
  it('triggers an immediate check, and the suspect is declared dead after one probe timeout', () => {
    const { swim, env } = quiet(4)
    swim.onMessage(2 as PeerId, { ...SUSPECT, from: 'b', refused: true })
    expect(refuse(swim, env)).toBe(1)
    env.advance(swim, 399)
    expect(checks(env)).toEqual([])
    env.advance(swim, 2)
    expect(refuse(swim, env)).toBe(1) // the final check
    env.advance(swim, 90)
    expect(stateOf(swim)).toBe('suspect')
    env.advance(swim, 20)
    expect(stateOf(swim)).toBe('dead')
  })

  it('is discarded if the suspect answers the final check', () => {
    const { swim, env } = quiet(4)
    swim.onMessage(2 as PeerId, { ...SUSPECT, from: 'b', refused: true })
    refuse(swim, env)
    env.advance(swim, 401)
    const [last] = checks(env)
    swim.onMessage(1 as PeerId, { tag: SWIM_TAGS.streamAck, sequence: last?.sequence ?? 0 })
    env.advance(swim, 5000)
    expect(stateOf(swim)).toBe('suspect')
  })

  it("needs both another member's report and this node's own check", () => {
    const { swim, env } = quiet(4)
    swim.onMessage(2 as PeerId, { ...SUSPECT, from: 'b', refused: true })
    swim.onMessage(3 as PeerId, { ...SUSPECT, from: 'c', refused: true })
    const [check] = checks(env)
    swim.onMessage(1 as PeerId, { tag: SWIM_TAGS.streamAck, sequence: check?.sequence ?? 0 }) // the suspect answers this node
    env.advance(swim, 5000)
    expect(stateOf(swim)).toBe('suspect')
    const alone = quiet(4)
    alone.swim.onMessage(2 as PeerId, { ...SUSPECT, from: 'b' })
    expect(checks(alone.env)).toEqual([]) // no refusal was reported
  })

  it('is cleared by a refutation', () => {
    const { swim, env } = refuted()
    env.advance(swim, 400)
    expect(refuse(swim, env)).toBe(0)
    env.advance(swim, 30_000)
    expect(stateOf(swim)).toBe('alive')
  })

  it('does not carry over to a later suspicion', () => {
    const { swim, env } = refuted()
    swim.onMessage(2 as PeerId, { ...SUSPECT, incarnation: 2, from: 'b' }) // no refusal this time
    env.advance(swim, 400)
    expect(refuse(swim, env)).toBe(0)
    env.advance(swim, 5000)
    expect(stateOf(swim)).toBe('suspect')
  })

  it('triggers one final check, regardless of the number of witnesses', () => {
    const { swim, env } = quiet(4)
    for (const from of ['b', 'c', 'd']) {
      swim.onMessage(2 as PeerId, { ...SUSPECT, from, refused: true })
      refuse(swim, env)
    }
    env.advance(swim, 401)
    expect(checks(env)).toHaveLength(1)
  })

  it('is ignored when disabled', () => {
    const { swim, env } = quiet(4, { refusalEvidence: false })
    swim.onMessage(2 as PeerId, { ...SUSPECT, from: 'b', refused: true })
    expect(checks(env)).toEqual([])
  })
})
