import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { Agent, type ClientRequest, request } from 'node:http'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { createNode } from 'hearsay'
import { ring } from 'hearsay/plugins'
import { io } from 'socket.io-client'
import { describe, expect, it, type TestContext } from 'vitest'
import { TestProcess } from '../support/child-process.ts'
import { builtScript } from '../support/project.ts'
import { waitUntil } from '../support/wait-until.ts'

/** Starts `shutdown-process.ts`, and a peer that takes its keys. */
async function start(mode: string, { onTestFinished }: TestContext, env: Record<string, string> = {}) {
  const peer = await createNode({ name: 'peer', bind: '127.0.0.1:0', plugins: [ring()] })
  const state = new Map<string, number>()
  await peer.ring('counts', { state }).ready()
  const variables = { HEARSAY_NAME: 'service', HEARSAY_BIND: '127.0.0.1:0', HEARSAY_JOIN: peer.address, ...env }
  const service = new TestProcess(process.execPath, [builtScript('test/e2e/shutdown-process.js'), mode], variables)
  onTestFinished(async () => void (await Promise.all([service.kill(), peer.close()])))
  const printed = (line: string): Promise<number> =>
    waitUntil(`the service prints ${line}`, () => service.output.includes(line), { seen: () => service.output })
  await printed(env['HEARSAY_JOIN'] === undefined ? 'ready' : 'port')
  const port = Number(/port (\d+)/.exec(service.output)?.[1])
  const exitCode = (): Promise<number | null> => service.closed.then(() => service.child.exitCode)
  return { peer, state, service, port, printed, exitCode }
}

/** Resolves when the server is handling a request whose body has not ended. */
async function beginUpload(port: number): Promise<ClientRequest> {
  const upload = request({ host: '127.0.0.1', port, method: 'POST', headers: { expect: '100-continue' } })
  await once(upload, 'continue')
  return upload
}

async function isRefused(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1')
  return once(socket, 'connect').then(
    () => !socket.destroy(),
    () => true,
  )
}

describe.concurrent('handleShutdown()', () => {
  it.for(['fastify, stopped while loading', 'fastify, stopped before listening'])(
    'exits cleanly on a signal during the start: %s',
    async (mode, { onTestFinished }) => {
      const script = builtScript('test/e2e/shutdown-process.js')
      const service = new TestProcess(process.execPath, [script, mode], { HEARSAY_BIND: '127.0.0.1:0' })
      onTestFinished(() => service.kill())
      await service.closed
      expect(service.child.exitCode, service.output).toBe(0)
      expect(service.output).toContain('afterLeave true')
    },
  )

  it.for([
    ['http', 'SIGTERM'],
    ['discovered', 'SIGTERM'],
    ['fastify', 'SIGINT'],
  ] as const)('finishes requests, ends other connections and hands over: %s, %s', async ([mode, signal], context) => {
    const { peer, state, service, port, exitCode } = await start(mode, context)
    const url = `http://127.0.0.1:${port}`
    const clients = ['polling', 'websocket'].map((name) =>
      io(url, { transports: [name], reconnection: false, forceNew: true }),
    )
    await Promise.all(clients.map((client) => new Promise<void>((resolve) => client.once('connect', resolve))))
    const reasons = Promise.all(clients.map((client) => new Promise((resolve) => client.once('disconnect', resolve))))
    const raw = connect(port, '127.0.0.1').on('error', () => {})
    raw.write('GET /raw HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: raw\r\n\r\n')
    await once(raw, 'data')
    const events = await fetch(url, { headers: { accept: 'text/event-stream' } })
    const eventsEnded = events.text().catch(() => {})
    const agent = new Agent({ keepAlive: true })
    await text((await once(request(url, { agent }).end(), 'response'))[0]) // leaves an idle connection
    const upload = await beginUpload(port)

    service.signal(signal)
    expect(await reasons).not.toContain('io server disconnect') // after which a client would not reconnect
    expect([state.size, service.output.includes('beforeLeave')]).toEqual([0, false])
    const [response] = await once(upload.end('the rest'), 'response')
    expect([response.headers.connection, await text(response)]).toEqual(['close', 'done'])

    expect(await exitCode(), service.output).toBe(0)
    await eventsEnded
    expect(service.output).toMatch(/ready\nbeforeLeave false\nafterLeave true\n$/)
    expect([state.size, peer.member('service')?.status]).toEqual([100, expect.stringMatching(/leaving|left/)])
  })

  it('hands over despite an endless request and an exception, reports both, and exits with 1', async (context) => {
    const { state, service, port, exitCode } = await start('faulty', context)
    ;(await beginUpload(port)).on('error', () => {})
    service.signal('SIGTERM')
    expect([await exitCode(), state.size]).toEqual([1, 100])
    expect(service.output).toMatch(/1 request did not finish in time.*uncaught exception: Error: a bug.*afterLeave/s)
  })

  it('gives an endless request less time than Docker gives the process, by default', async (context) => {
    const { state, service, port, exitCode } = await start('default timeout', context)
    ;(await beginUpload(port)).on('error', () => {})
    service.signal('SIGTERM')
    expect([await exitCode(), state.size]).toEqual([1, 100])
    expect(service.output).toMatch(/1 request did not finish in time.*more than 7000 ms/)
  })

  it.for(['http', 'fastify'])(
    'finishes a download, and cuts a stream that its response announces: %s',
    async (mode, context) => {
      const { service, port, exitCode } = await start(mode, context)
      const eventsEnded = (await fetch(`http://127.0.0.1:${port}/?events`)).text().catch(() => {})
      const [download] = await once(request(`http://127.0.0.1:${port}/?download`).end(), 'response')
      service.signal('SIGTERM')
      await waitUntil('the server has closed', () => isRefused(port))
      expect((await text(download)).length).toBe(30_000_000)
      expect(await exitCode(), service.output).toBe(0)
      await eventsEnded
    },
  )

  it('drains every server of Fastify', async (context) => {
    const { service, port, exitCode } = await start('fastify on localhost', context)
    const upload = await beginUpload(port)
    service.signal('SIGTERM')
    await waitUntil('the server has closed', () => isRefused(port))
    expect(service.output).not.toContain('beforeLeave')
    expect(await text((await once(upload.end(), 'response'))[0])).toBe('done')
    expect(await exitCode(), service.output).toBe(0)
  })

  it('hands over although each report of a problem causes another', async (context) => {
    const { state, service, exitCode } = await start('faulty logger', context)
    service.signal('SIGTERM')
    await waitUntil('the service exits', () => service.child.exitCode !== null)
    expect([await exitCode(), state.size]).toEqual([1, 100])
  })

  it('exits with 1 if no member takes the state', async (context) => {
    const { peer, service, exitCode } = await start('http', context)
    await peer.leave()
    service.signal('SIGTERM')
    expect(await exitCode()).toBe(1)
    expect(service.output).toMatch(/could not hand over 100 key.*afterLeave/s)
  })

  it('does not repeat a loss that was reported as a warning', async (context) => {
    const { peer, service, exitCode } = await start('warnings', context)
    await peer.leave()
    service.signal('SIGTERM')
    expect(await exitCode()).toBe(1)
    expect(service.output.match(/could not hand over/g)).toHaveLength(1)
    expect(service.output).toContain('ring "counts" may be lost')
  })

  it('still prints warnings if the application has no listener', async ({ onTestFinished }) => {
    const args = [builtScript('test/e2e/shutdown-process.js'), 'stopped without its directory']
    const env = { HEARSAY_BIND: '127.0.0.1:0', HEARSAY_DATA_DIR: mkdtempSync(join(tmpdir(), 'hearsay-removed-')) }
    const service = new TestProcess(process.execPath, args, env)
    onTestFinished(() => service.kill())
    await service.closed
    expect(service.output).toMatch(/ERR_MAP_FILE.* has been removed/)
  })

  it('shuts down cleanly before the node is ready', async (context) => {
    const { service, port, exitCode } = await start('http', context, { HEARSAY_JOIN: '127.0.0.1:1' })
    expect((await fetch(`http://127.0.0.1:${port}/readyz`)).status).toBe(503)
    service.signal('SIGTERM')
    expect(await exitCode(), service.output).toBe(0)
    expect(service.output).toContain('afterLeave true')
  })

  it('exits on a later signal', async (context) => {
    const { service, printed, exitCode } = await start('stuck', context)
    service.signal('SIGINT')
    await printed('beforeLeave')
    await waitUntil('a signal ends it', () => (service.signal('SIGINT'), service.child.exitCode !== null))
    expect(await exitCode()).toBe(130)
  })
})
