import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../core/env.ts'
import { TransportHealth } from './transport-health.ts'

const PEER = 1 as PeerId

function setup(): { health: TransportHealth; changes: string[] } {
  const changes: string[] = []
  return {
    health: new TransportHealth((peer, transport, isUp) =>
      changes.push(`${peer} ${transport} ${isUp ? 'up' : 'down'}`),
    ),
    changes,
  }
}

describe('TransportHealth', () => {
  it('starts as unknown and does not report a first success', () => {
    const { health, changes } = setup()
    expect(health.states(PEER)).toEqual({ datagram: 'unknown', stream: 'unknown' })
    health.observe(PEER, 'datagram', true)
    health.observe(PEER, 'stream', true)
    expect(health.states(PEER)).toEqual({ datagram: 'up', stream: 'up' })
    expect(changes).toEqual([])
  })

  it('reports each failure and recovery once', () => {
    const { health, changes } = setup()
    for (const isUp of [true, false, false, true, true]) health.observe(PEER, 'datagram', isUp)
    expect(changes).toEqual(['1 datagram down', '1 datagram up'])
  })

  it('uses a connection while datagrams are blocked, if the peer supports it', () => {
    const { health } = setup()
    expect(health.channelTo(PEER)).toBe('datagram')
    health.observe(PEER, 'datagram', false)
    expect(health.channelTo(PEER)).toBe('connection')
    health.onConnectionUnsupported(PEER)
    expect(health.channelTo(PEER)).toBe('datagram')
    health.observe(PEER, 'datagram', true)
    health.observe(PEER, 'datagram', false)
    expect(health.channelTo(PEER)).toBe('connection')
  })

  it('remembers a failed stream until it is cleared or a stream succeeds', () => {
    const { health, changes } = setup()
    health.onStreamFailure(PEER)
    health.observe(PEER, 'datagram', true)
    expect([health.clearStreamFailure(PEER), health.clearStreamFailure(PEER)]).toEqual([true, false])
    health.onStreamFailure(PEER)
    health.observe(PEER, 'stream', true)
    expect([health.clearStreamFailure(PEER), changes]).toEqual([false, []])
  })

  it('marks datagrams down after three consecutive misses', () => {
    const { health, changes } = setup()
    for (let i = 0; i < 2; i++) health.onDatagramMiss(PEER)
    health.observe(PEER, 'datagram', true)
    for (let i = 0; i < 2; i++) health.onDatagramMiss(PEER)
    expect(changes).toEqual([])
    health.onDatagramMiss(PEER)
    expect(changes).toEqual(['1 datagram down'])
  })

  it('uses a connection while the peer keeps one open', () => {
    const { health } = setup()
    health.setInboundConnection(PEER, true)
    expect(health.channelTo(PEER)).toBe('connection')
    expect(health.states(PEER).datagram).toBe('unknown')
    health.setInboundConnection(PEER, false)
    expect(health.channelTo(PEER)).toBe('datagram')
  })

  it('drops the state of removed peers', () => {
    const { health } = setup()
    health.observe(PEER, 'datagram', false)
    health.keepOnly(new Set([PEER]))
    expect(health.states(PEER).datagram).toBe('down')
    health.keepOnly(new Set())
    expect(health.states(PEER).datagram).toBe('unknown')
  })

  it('keeps the state of a non-member with an open connection', () => {
    const { health } = setup()
    health.setInboundConnection(PEER, true)
    health.keepOnly(new Set())
    expect(health.channelTo(PEER)).toBe('connection')
    health.setInboundConnection(PEER, false)
    health.keepOnly(new Set())
    expect(health.channelTo(PEER)).toBe('datagram')
  })
})
