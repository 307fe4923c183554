import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import type { Check } from '../definitions.ts'
import { CheckTls } from './check-tls.ts'
import { ProbeScheduler } from './scheduler.ts'

it('finds every target healthy, although more checks are due than may run at once', async () => {
  const server = createServer((_request, response) => setTimeout(() => response.end(), 20)).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const http = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  const scheduler = new ProbeScheduler(new CheckTls(undefined, console), undefined, 4)
  const statusOf = (id: number): Promise<string> =>
    new Promise((resolve) => {
      const check = { id: `${id}`, serviceId: '', type: 'http', http, intervalMs: 600_000 } as Check
      onTestFinished(scheduler.start(check, 0, ({ status }) => resolve(status)))
    })
  expect(new Set(await Promise.all(Array.from({ length: 20 }, (_, id) => statusOf(id))))).toEqual(new Set(['passing']))
})
