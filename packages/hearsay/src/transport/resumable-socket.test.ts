import { expect, it } from 'vitest'
import type { PeerId } from '../core/env.ts'
import { ResumableSocket } from './resumable-socket.ts'
import { TUNNEL_TAGS } from './tunnel-protocol.ts'

it('keeps a limited number of segments while it is paused, however small they are', () => {
  const deferred: (() => void)[] = []
  const host = { now: () => 0, defer: (action: () => void) => void deferred.push(action) }
  const router = { host, isClosed: false, send() {}, watch() {}, onFailure: () => false, remove() {} }
  let chunks = 0
  const idle = { onConnect() {}, onDrain() {}, onEnd() {}, onClose() {}, onAckDue() {}, onRoute() {} }
  const socket = new ResumableSocket(router, { ...idle, onData: () => void chunks++ }, false)
  const segment = { tag: TUNNEL_TAGS.segment, route: [1, 2, 3] as PeerId[], token: 1, epoch: 1, ack: 0 }
  socket.pause()
  for (let offset = 0; offset < 10_000; offset++)
    socket.onSegment({ ...segment, offset, isFirst: false, isLast: false, bytes: Uint8Array.of(0) })
  socket.resume()
  for (const action of deferred) action()
  expect(chunks).toBe(4096)
})
