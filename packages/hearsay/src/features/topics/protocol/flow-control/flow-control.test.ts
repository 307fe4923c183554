import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../../core/env.ts'
import { RecordingEnv } from '../../../../core/recording-env.ts'
import { TopicFlowControl } from './flow-control.ts'
import { FLOW_TAGS, type Pause } from './protocol.ts'

const [SLOW, SLOWER, PUBLISHER] = [1, 2, 3] as PeerId[] as [PeerId, PeerId, PeerId]
const RESUMED = { type: 'resumed', topic: 't' }

function node(): [TopicFlowControl, RecordingEnv] {
  const env = new RecordingEnv()
  return [new TopicFlowControl(env), env]
}

function pause(forMs: number, topic = 't'): Pause {
  return { tag: FLOW_TAGS.pause, topic, forMs }
}

function sent(env: RecordingEnv): (readonly [PeerId, number])[] {
  return env.takeSent().map(({ to, message }) => [to, (message as Pause).forMs] as const)
}

describe('a publisher', () => {
  it('stays paused until every pause is released or expires', () => {
    const [layer, env] = node()
    layer.onMessage(SLOW, pause(3000))
    layer.onMessage(SLOWER, pause(3000))
    expect([layer.isPaused('t'), layer.isPaused('other')]).toEqual([true, false])
    layer.onMessage(SLOW, pause(0))
    env.advance(layer, 2500)
    expect([layer.isPaused('t'), env.takeEvents()]).toEqual([true, []])
    env.advance(layer, 2500)
    expect([layer.isPaused('t'), env.takeEvents()]).toEqual([false, [RESUMED]])
    layer.onMessage(SLOW, pause(0))
    expect(env.takeEvents()).toEqual([])
  })

  it('caps the pause duration and the number of paused topics', () => {
    const [layer, env] = node()
    layer.onMessage(SLOW, pause(Number.MAX_SAFE_INTEGER))
    for (let i = 0; i < 2000; i++) layer.onMessage(SLOW, pause(3000, `t${i}`))
    layer.onMessage(SLOW, pause(3000, 'x'.repeat(1000)))
    expect([layer.isPaused('t998'), layer.isPaused('t999'), layer.isPaused('x'.repeat(1000))]).toEqual([
      true,
      false,
      false,
    ])
    env.advance(layer, 12_000)
    expect(layer.isPaused('t')).toBe(false)
  })
})

describe('a slow subscriber', () => {
  it('pauses a publisher, renews the pause, and releases it', () => {
    const [layer, env] = node()
    layer.hold('t', PUBLISHER)
    layer.hold('t', PUBLISHER)
    expect(sent(env)).toEqual([[PUBLISHER, 3000]])
    env.advance(layer, 2500)
    expect(sent(env)).toEqual([
      [PUBLISHER, 3000],
      [PUBLISHER, 3000],
    ])
    layer.release('t')
    env.advance(layer, 10_000)
    expect([sent(env), env.pendingTimers]).toEqual([[[PUBLISHER, 0]], 0])
  })

  it('can pause its own node', () => {
    const [layer, env] = node()
    layer.hold('t', env.self)
    expect([layer.isPaused('t'), sent(env)]).toEqual([true, []])
    layer.release('t')
    expect([layer.isPaused('t'), env.takeEvents()]).toEqual([false, [RESUMED]])
  })
})
