import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../core/env.ts'
import type { Message } from '../../core/message.ts'
import type { RecordingEnv } from '../../core/recording-env.ts'
import { SWIM_TAGS } from './messages.ts'
import { type SwimOptions, swimOptions } from './options.ts'
import type { Swim } from './swim.ts'
import { alive, cluster } from '../../../../../test/support/swim-fixture.ts'

const SUSPECT = { tag: SWIM_TAGS.suspect, incarnation: 1 } as const
const NON_MEMBER = 99 as PeerId

/** Starts a node that knows members a to d and sends no gossip rounds. */
function quiet(overrides: Partial<SwimOptions> = {}): { swim: Swim; env: RecordingEnv } {
  return cluster(4, { probeIntervalMs: 1000, gossipNodes: 0, refusalEvidence: false, ...overrides })
}

/** Returns the state messages that were sent directly rather than piggybacked. */
function directMessages(env: RecordingEnv): { to: PeerId; message: Message }[] {
  const tags: readonly number[] = [SWIM_TAGS.alive, SWIM_TAGS.suspect, SWIM_TAGS.dead]
  return env.takeSent().filter(({ message }) => tags.includes(message.tag))
}

/** Runs until suspect a is declared dead. Returns the notices it was sent, with their lead times. */
function runUntilDead(swim: Swim, env: RecordingEnv): { beforeMs: number; message: Message }[] {
  const notices: { at: number; message: Message }[] = []
  let now = 0
  while (swim.find('a')?.state === 'suspect' && now < 60_000) {
    env.advance(swim, 10)
    now += 10
    for (const { to, message } of directMessages(env)) if (to === 1) notices.push({ at: now, message })
  }
  return notices.map(({ at, message }) => ({ beforeMs: now - at, message }))
}

describe('a suspect', () => {
  it('receives a final notice one probe timeout before the deadline', () => {
    const { swim, env } = quiet({ probeIntervalMs: 1_000_000 })
    swim.onMessage(2 as PeerId, { ...SUSPECT, node: 'a', from: 'c' })
    for (const confirmer of ['b', 'd']) swim.onMessage(2 as PeerId, { ...SUSPECT, node: 'a', from: confirmer })
    expect(directMessages(env)).toEqual([])
    const { probeTimeoutMs } = swimOptions('lan')
    env.advance(swim, 4_000_000 - probeTimeoutMs - 20)
    const received = runUntilDead(swim, env)
    expect(received.map(({ message }) => message)).toEqual([{ ...SUSPECT, node: 'a', from: 'self' }])
    expect(Math.abs((received[0]?.beforeMs ?? 0) - probeTimeoutMs)).toBeLessThanOrEqual(20)
    expect(swim.find('a')?.state).toBe('dead')
  })

  it('stays alive if it replies to the final notice', () => {
    const { swim, env } = quiet({ probeIntervalMs: 1_000_000 })
    swim.onMessage(2 as PeerId, { ...SUSPECT, node: 'a', from: 'c' })
    for (let waited = 0; directMessages(env).length === 0 && waited < 30_000; waited++) env.advance(swim, 1000)
    expect(swim.find('a')?.state).toBe('suspect')
    alive(swim, 1, 2)
    env.advance(swim, 2 * swimOptions('lan').probeTimeoutMs) // passes the original deadline
    expect(swim.find('a')?.state).toBe('alive')
  })

  it('is notified immediately by its accuser', () => {
    const { swim, env } = quiet()
    const accusations: { to: PeerId; message: Message }[] = []
    for (let waited = 0; accusations.length === 0 && waited < 10_000; waited += 100) {
      env.advance(swim, 100) // no acks arrive
      accusations.push(...directMessages(env))
    }
    const suspects = [...swim.members()].filter(({ state }) => state === 'suspect')
    expect(accusations).toMatchObject(
      suspects.map(({ node, peer }) => ({ to: peer, message: { ...SUSPECT, node, from: 'self' } })),
    )
    expect(suspects).toHaveLength(1)
  })

  it('or dead member is notified when it sends a ping', () => {
    const { swim, env } = quiet({ probeIntervalMs: 1_000_000 })
    const ping = { tag: SWIM_TAGS.ping, sequence: 1, node: 'self', source: 1 as PeerId, sourceNode: 'a' } as const
    swim.onMessage(1 as PeerId, ping)
    expect(directMessages(env)).toEqual([])
    swim.onMessage(2 as PeerId, { ...SUSPECT, node: 'a', from: 'c' })
    swim.onMessage(1 as PeerId, ping)
    expect(directMessages(env)).toMatchObject([{ to: 1, message: { ...SUSPECT, node: 'a', from: 'self' } }])
    swim.onMessage(2 as PeerId, { ...SUSPECT, tag: SWIM_TAGS.dead, node: 'a', from: 'c' })
    swim.onMessage(1 as PeerId, ping)
    expect(directMessages(env)).toMatchObject([{ to: 1, message: { tag: SWIM_TAGS.dead, node: 'a', from: 'self' } }])
    swim.onMessage(NON_MEMBER, { ...ping, source: NON_MEMBER }) // the same name at another address
    expect(directMessages(env)).toEqual([])
  })
})

describe('an accused node', () => {
  it('replies directly, even to outdated accusations', () => {
    const { swim, env } = quiet({ probeIntervalMs: 1_000_000 })
    swim.onMessage(2 as PeerId, { ...SUSPECT, node: 'self', from: 'c' })
    expect(directMessages(env)).toMatchObject([
      { to: 2, message: { tag: SWIM_TAGS.alive, node: 'self', incarnation: 2 } },
    ])
    swim.onMessage(3 as PeerId, { ...SUSPECT, tag: SWIM_TAGS.dead, node: 'self', from: 'c' })
    expect(directMessages(env)).toMatchObject([
      { to: 3, message: { tag: SWIM_TAGS.alive, node: 'self', incarnation: 2 } },
    ])
  })

  it('replies once to a burst of accusations, and never to non-members', () => {
    const { swim, env } = quiet({ probeIntervalMs: 1_000_000 })
    for (let i = 0; i < 50; i++) swim.onMessage(2 as PeerId, { ...SUSPECT, node: 'self', from: 'c' })
    expect(directMessages(env)).toHaveLength(1)
    swim.onMessage(NON_MEMBER, { ...SUSPECT, node: 'self', from: 'c' })
    expect(directMessages(env)).toEqual([])
  })

  it('does not reply while leaving', () => {
    const { swim, env } = quiet({ probeIntervalMs: 1_000_000 })
    swim.leave(1000)
    swim.onMessage(2 as PeerId, { ...SUSPECT, node: 'self', from: 'c' })
    expect(directMessages(env)).toEqual([])
  })
})

describe('with direct notifications disabled', () => {
  it('no state messages are sent directly', () => {
    const { swim, env } = quiet({ probeIntervalMs: 1_000_000, notifySuspects: false })
    swim.onMessage(2 as PeerId, { ...SUSPECT, node: 'self', from: 'c' })
    swim.onMessage(2 as PeerId, { ...SUSPECT, node: 'a', from: 'c' })
    env.advance(swim, 30_000_000)
    expect(swim.find('a')?.state).toBe('dead')
    expect(directMessages(env)).toEqual([])
  })
})
