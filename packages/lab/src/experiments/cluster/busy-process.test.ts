import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../../hearsay/src/core/env.ts'
import type { Layer } from '../../../../hearsay/src/core/layer.ts'
import { RecordingEnv } from '../../../../hearsay/src/core/recording-env.ts'
import { BusyProcess } from './busy-process.ts'

function busy(): { process: BusyProcess; env: RecordingEnv; received: string[] } {
  const env = new RecordingEnv()
  const received: string[] = []
  const inner: Layer = {
    start: () => {},
    onMessage: (_from, { tag }) => received.push(`${tag} at ${env.now()}`),
    onTimer: (kind) => received.push(`timer ${kind} at ${env.now()}`),
    onEvent: () => {},
  }
  return { process: new BusyProcess(env, () => inner), env, received }
}

describe('BusyProcess', () => {
  it('handles messages sequentially with a fixed service time, while timers fire normally', () => {
    const { process, env, received } = busy()
    process.serviceMs = 100
    process.onMessage(1 as PeerId, { tag: 1 })
    process.onMessage(1 as PeerId, { tag: 2 })
    process.onTimer(3, 0)
    env.advance(process, 150)
    process.onMessage(1 as PeerId, { tag: 3 })
    env.advance(process, 1000)
    expect(received).toEqual(['timer 3 at 0', '1 at 100', '2 at 200', '3 at 300'])
  })

  it('handles a message immediately if the service time is 0', () => {
    const { process, received } = busy()
    process.onMessage(1 as PeerId, { tag: 1 })
    expect(received).toEqual(['1 at 0'])
  })

  it('preserves the message order when the service time drops to 0', () => {
    const { process, env, received } = busy()
    process.serviceMs = 100
    process.onMessage(1 as PeerId, { tag: 1 })
    process.serviceMs = 0
    process.onMessage(1 as PeerId, { tag: 2 })
    env.advance(process, 100)
    expect(received).toEqual(['1 at 100', '2 at 100'])
  })
})
