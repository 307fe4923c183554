import { describe, expect, it } from 'vitest'
import { type LayerScript, ScriptedLayer } from '../../../../../test/support/scripted-layer.ts'
import type { PeerId } from '../../../../hearsay/src/core/env.ts'
import { RecordingEnv } from '../../../../hearsay/src/core/recording-env.ts'
import { GatedProcess } from './gated-process.ts'

/** Sends a message for each timer of kind 0. */
const SENDER: LayerScript = {
  onTimer: (env, kind, key) => {
    if (kind === 0) env.send(1 as PeerId, { tag: key }, 'datagram')
  },
}

function gated(): { process: GatedProcess<ScriptedLayer>; env: RecordingEnv } {
  const env = new RecordingEnv()
  return { process: new GatedProcess(env, (own) => new ScriptedLayer(own, SENDER)), env }
}

describe('GatedProcess', () => {
  it('queues messages in both directions while closed, and releases them in order', () => {
    const { process, env } = gated()
    process.close()
    process.onMessage(1 as PeerId, { tag: 5 })
    process.onEvent({ type: 'connection' })
    process.onTimer(0, 7)
    expect([process.inner.lines, env.sent]).toEqual([['0 timer 0/7'], []])
    process.open()
    expect(process.inner.lines).toEqual(['0 timer 0/7', '0 message 5 from 1', '0 connection'])
    expect(env.sent.map((sent) => sent.message.tag)).toEqual([7])
  })

  it('behaves normally while the gate is open', () => {
    const { process, env } = gated()
    process.open()
    process.onTimer(0, 1)
    process.onMessage(1 as PeerId, { tag: 5 })
    expect([process.inner.lines.length, env.sent.length]).toEqual([2, 1])
  })
})
