import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { TcpSocket } from './tcp-socket.ts'
import { TimerDriver } from './timer-driver.ts'

const DATA = Buffer.from(Array.from({ length: 300_000 }, (_, i) => i % 251))

it.each([0, 10])('reads everything in order across pauses, if %i bytes came before it listened', async (early) => {
  const server = createServer({ allowHalfOpen: true })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [raw] = (await once(server, 'connection')) as [Socket]
  onTestFinished(() => {
    raw.destroy()
    server.close()
  })
  client.write(DATA.subarray(0, early))
  await waitUntil('the early bytes have arrived', () => raw.readableLength === early)

  const socket = new TcpSocket(raw)
  const chunks: Uint8Array[] = []
  let isPaused = false
  const onData = (chunk: Uint8Array): void => {
    if (!isPaused) chunks.push(chunk)
    isPaused = true
    socket.pause()
    setImmediate(() => {
      isPaused = false
      socket.resume()
    })
  }
  const ignore = (): void => {}
  const ended = new Promise<void>((onEnd) =>
    socket.listen({ onData, onEnd, onConnect: ignore, onDrain: ignore, onClose: ignore }, new TimerDriver()),
  )
  let isStreamed = false
  raw.on('data', () => (isStreamed = true))
  client.end(DATA.subarray(early))
  await ended
  expect(Buffer.concat(chunks).equals(DATA)).toBe(true)
  expect(isStreamed, 'whether the data has passed through the public stream').toBe(true)
})
