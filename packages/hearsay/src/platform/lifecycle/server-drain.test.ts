import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { expect, it } from 'vitest'
import { ServerDrain } from './server-drain.ts'

it('answers the connections that wait in the accept queue when the server closes', async () => {
  const server = createServer((_request, response) => response.end('done'))
  const drain = new ServerDrain([server])
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const responses = Array.from({ length: 20 }, () => {
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
    socket.write('POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n')
    return text(socket).catch(String)
  })
  await new Promise((resolve) => process.nextTick(resolve)) // the kernel has them, but Node.js has accepted none

  const signal = AbortSignal.timeout(30_000)
  await drain.endKeepAlive(signal)
  expect(await drain.close(signal)).toEqual([])
  expect((await Promise.all(responses)).filter((response) => !response.endsWith('done'))).toEqual([])
})
