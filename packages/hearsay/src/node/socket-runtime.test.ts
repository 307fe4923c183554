import { expect, it } from 'vitest'
import { SocketRuntime } from './socket-runtime.ts'

it('keeps now() constant while an input is being handled', async () => {
  const address = { host: '127.0.0.1', port: 0 }
  const options = { bind: address, advertise: address, dialect: 'serf', compress: true, transport: 'udp+tcp' } as const
  const runtime = await SocketRuntime.open({ ...options, streamTimeoutMs: 1000 })
  const now = (): number => runtime.env.now()
  const spent = runtime.run(() => {
    const before = now()
    for (const started = performance.now(); performance.now() < started + 20; );
    return now() - before
  })
  expect(spent).toBe(0)
  await runtime.close()
})
