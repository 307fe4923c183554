import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { expect, it, onTestFinished, vi } from 'vitest'
import { ClientConnection } from './client-connection.ts'
import { mayRunNow, SLICE_MS, takeTurn } from './turns.ts'

it('accepts waiting connections before it runs more requests', async () => {
  let now = 0
  let accepted = 0
  let turns = 0
  vi.spyOn(performance, 'now').mockImplementation(() => now)
  const server = createServer((socket) => {
    void new ClientConnection(socket, () => {})
    socket.destroy()
    now += SLICE_MS // as slow as a few TLS handshakes
    accepted++
  })
  onTestFinished(() => void (vi.restoreAllMocks(), server.close()))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  for (let i = 0; i < 100; i++) connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {})
  const isDone = (): boolean => accepted === 100
  const request = async (): Promise<void> => {
    while (!isDone()) {
      await takeTurn('client')
      now += SLICE_MS
      turns++
    }
  }
  await Promise.all([request(), request()])
  expect(turns).toBeLessThan(35)
})

it('lets requests skip the queue only briefly, and never while a client waits', async () => {
  let now = 0
  vi.spyOn(performance, 'now').mockImplementation(() => now)
  onTestFinished(() => void vi.restoreAllMocks())
  await vi.waitUntil(mayRunNow)
  expect(mayRunNow()).toBe(true)
  now += SLICE_MS
  expect(mayRunNow()).toBe(false)
  await new Promise(setImmediate)
  expect(mayRunNow()).toBe(true)
  const turn = takeTurn('client')
  expect(mayRunNow()).toBe(false)
  await turn
})
