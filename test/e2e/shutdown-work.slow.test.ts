import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { request } from 'node:http'
import { connect } from 'node:http2'
import { createConnection } from 'node:net'
import { text } from 'node:stream/consumers'
import { createNode } from 'hearsay'
import { ring, singleton, store } from 'hearsay/plugins'
import { io } from 'socket.io-client'
import { describe, expect, it, type TestContext } from 'vitest'
import { TestProcess } from '../support/child-process.ts'
import { builtScript } from '../support/project.ts'
import { waitUntil } from '../support/wait-until.ts'

const CARTS = 60

/** Starts `shutdown-work-process.ts`, and a peer that shares a ring of carts with it. */
async function start(mode: string, { onTestFinished }: TestContext, FAULT = '') {
  const peer = await createNode({ name: 'peer', bind: '127.0.0.1:0', plugins: [ring(), singleton(), store()] })
  const state = new Map<string, number>()
  const counts = peer.ring('counts', { state, handle: (key) => void state.set(key, 1) })
  const done = await peer.store('done')
  const variables = { HEARSAY_BIND: '127.0.0.1:0', HEARSAY_JOIN: peer.address, FAULT }
  const service = new TestProcess(process.execPath, [builtScript('test/e2e/shutdown-work-process.js'), mode], variables)
  onTestFinished(async () => void (await Promise.all([service.kill(), peer.close()])))
  const printed = (line: string, times = 1): Promise<number> =>
    waitUntil(`the service prints ${line}`, () => service.output.split(line).length > times, {
      seen: () => service.output,
    })
  await printed('port', mode.startsWith('cluster') ? 2 : 1)
  await Promise.all(Array.from({ length: CARTS }, (_, i) => counts.request(`cart-${i}`)))
  expect(state.size).toBeLessThan(CARTS)
  const url = `http://127.0.0.1:${/port (\d+)/.exec(service.output)?.[1]}`
  /** Waits for the exit, and checks the exit code, the handover and the work that has finished. */
  const expectExit = async (code: number | null, ...finished: string[]): Promise<void> => {
    await service.closed
    const missing = finished.filter((name) => done.get(name) === undefined)
    expect([service.child.exitCode, state.size, missing], service.output).toEqual([code, CARTS, []])
    expect(service.output).toContain('pool closed, node closed: true')
    expect(service.output).not.toContain('pool closed, node closed: false')
  }
  return { peer, counts, service, url, printed, expectExit }
}

describe.concurrent('a shutdown waits for', () => {
  it.for([
    ['http', '/'],
    ['http', '/unanswered'],
    ['http', '/early'],
    ['discovered', '/unanswered'],
    ['express', '/'],
    ['express', '/stream'],
    ['fastify', '/'],
    ['fastify', '/unanswered'],
  ] as const)('a handler whose client has gone: %s %s', async ([mode, path], context) => {
    const { service, url, printed, expectExit } = await start(mode, context)
    const put = request(url + path, { method: 'PUT' }).on('error', () => {})
    put.end()
    await printed('working on request')
    put.destroy()
    service.signal('SIGTERM')
    await expectExit(0, 'request')
  })

  it.for([
    ['express', '/early'],
    ['fastify', '/early'],
    ['fastify', '/timeout'],
    ['fastify', '/hook'],
    ['fastify', '/error'],
  ] as const)('work that follows the response: %s %s', async ([mode, path], context) => {
    const { service, url, printed, expectExit } = await start(mode, context)
    await text(await once(request(url + path, { method: 'PUT', agent: false }).end(), 'response').then(([one]) => one))
    await printed('working on request')
    service.signal('SIGTERM')
    await expectExit(0, 'request')
  })

  it('a handler whose upload was aborted', async (context) => {
    const { service, url, printed, expectExit } = await start('http', context)
    const put = request(`${url}/upload`, { method: 'PUT', headers: { expect: '100-continue' } }).on('error', () => {})
    await once(put, 'continue')
    put.destroy()
    await printed('working on cleanup')
    service.signal('SIGTERM')
    await expectExit(0, 'request')
  })

  it('a loop over the changes of a store', async (context) => {
    const { peer, service, printed, expectExit } = await start('http', context)
    await (await peer.store('orders')).set('order', '')
    await printed('working on order')
    service.signal('SIGTERM')
    await expectExit(0, 'order')
  })

  it('a ring handler that outlasts handoffTimeoutMs', async (context) => {
    const { peer, service, printed, expectExit } = await start('http', context)
    const slow = peer.ring('slow', { state: new Map(), handle: () => {} })
    await waitUntil('the ring has both members', () => slow.members().length === 2)
    const key = Array.from({ length: 100 }, (_, i) => `key-${i}`).find((one) => slow.owner(one).name !== 'peer') ?? ''
    const call = slow.request(key, undefined, { timeoutMs: 60_000 })
    await printed('working on slow ring')
    service.signal('SIGTERM')
    await Promise.all([call, expectExit(0, 'slow ring')])
  })

  it.for(['POST', 'GET'])('a streamed answer to a %s', async (method, context) => {
    const { service, url, expectExit } = await start('http', context)
    const response = await fetch(`${url}/stream`, { method })
    service.signal('SIGTERM')
    expect(await response.text()).toBe('first last')
    await expectExit(0, 'request')
  })

  it.for(['HTTP/2', 'HTTP/2 streams', 'fastify with HTTP/2'])('a stream, after GOAWAY: %s', async (mode, context) => {
    const { service, url, printed, expectExit } = await start(mode, context)
    const session = connect(url).on('error', () => {})
    const events: string[] = []
    session.once('goaway', () => events.push('GOAWAY'))
    const answer = text(session.request({ ':path': '/' }))
    await printed('working on request')
    service.signal('SIGTERM')
    events.push(await answer)
    expect(events).toEqual(['GOAWAY', 'last'])
    await expectExit(0, 'request')
  })

  it.for(['event', 'disconnect'])('the asynchronous %s listener of socket.io', async (name, context) => {
    const { service, url, printed, expectExit } = await start('socket.io', context)
    const client = io(url, { transports: ['websocket'], reconnection: false, forceNew: true })
    await new Promise<void>((resolve) => client.once('connect', resolve))
    if (name === 'event') await (client.emit('save'), printed('working on event'))
    service.signal('SIGTERM')
    await expectExit(0, name)
  })

  it('the acknowledgement of a socket.io event, which the client would otherwise send again', async (context) => {
    const { service, url, printed, expectExit } = await start('socket.io', context)
    const client = io(url, { transports: ['websocket'], reconnection: false, forceNew: true })
    const acknowledged = client.emitWithAck('buy')
    await printed('working on purchase')
    service.signal('SIGTERM')
    await Promise.all([acknowledged, expectExit(0, 'purchase', 'disconnect')])
  })

  it('the responses to pipelined requests', async (context) => {
    const { service, url, printed, expectExit } = await start('http', context)
    const socket = createConnection(Number(new URL(url).port), '127.0.0.1')
    socket.write('PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n'.repeat(2))
    await printed('working on request', 2)
    service.signal('SIGTERM')
    expect((await text(socket)).match(/HTTP\/1.1 200/g)).toHaveLength(2)
    await expectExit(0, 'request')
  })

  it.for(['listener', 'loop'])('the %s of a topic', async (name, context) => {
    const { peer, service, printed, expectExit } = await start('http', context)
    await peer.topic(name).publish('')
    await printed(`working on ${name}`)
    service.signal('SIGTERM')
    await expectExit(0, name)
  })

  it('the listeners of a busy topic, and then calls none that would find the node closed', async (context) => {
    const { peer, service, expectExit } = await start('http', context)
    const ticks = peer.topic('ticks')
    const echoes = peer.topic('echoes')
    const timer = setInterval(() => void ticks.publish('').catch(() => {}), 5)
    context.onTestFinished(() => clearInterval(timer))
    await once(echoes, 'message')
    service.signal('SIGTERM')
    await expectExit(0)
  })

  it('a request handler whose caller has given up', async (context) => {
    const { peer, service, printed, expectExit } = await start('http', context)
    const caller = new AbortController()
    const member = peer.members().find(({ self }) => !self)?.name ?? ''
    peer.request(member, 'work', '', { signal: caller.signal }).catch(() => {})
    await printed('working on call')
    caller.abort()
    service.signal('SIGTERM')
    await expectExit(0, 'call')
  })
})

describe.concurrent('Fastify', () => {
  it.for(['fastify', 'fastify closed by hand'])(
    'runs preClose hooks before the handover, and onClose hooks after it: %s',
    async (mode, context) => {
      const { counts, service, url, printed, expectExit } = await start(mode, context)
      const key = Array.from({ length: 100 }, (_, i) => `order-${i}`).find((one) => !counts.owns(one)) ?? ''
      const calls = Promise.all([counts.request(key), fetch(url).then((response) => response.text())])
      await printed('working on', 2)
      service.signal('SIGTERM')
      await calls
      await expectExit(0, 'ring', 'request', 'preClose')
    },
  )

  it.for(['fastify', 'fastify closed by hand'])('exits with 1 if an onClose hook fails: %s', async (mode, context) => {
    const { service, expectExit } = await start(mode, context, 'pool')
    service.signal('SIGTERM')
    await expectExit(1)
    expect(service.output).toContain('the pool is stuck')
  })

  it('rejects app.close() if state is lost', async (context) => {
    const { peer, service } = await start('fastify closed by hand', context)
    await peer.leave()
    service.signal('SIGTERM')
    await service.closed
    expect(service.child.exitCode).toBe(1)
    expect(service.output).toContain('could not hand over')
  })
})

describe.concurrent('the exit code is 1', () => {
  it.for(['exception', 'rejection'])('after an uncaught %s, which starts a shutdown', async (fault, context) => {
    const { service, expectExit } = await start('http', context, fault)
    service.signal('SIGUSR2')
    await expectExit(1)
    expect(service.output).toContain('Error: a bug')
  })

  it.for(['', 'two nodes'])(
    "after an unhandled rejection that only PM2's listener has seen: %s",
    async (fault, context) => {
      const { service, printed, expectExit } = await start('PM2', context, fault)
      service.signal('SIGUSR2')
      await printed('Error: a bug')
      await expectExit(1)
    },
  )

  it('after a rejection during the shutdown, which PM2 still logs', async (context) => {
    const { service, expectExit } = await start('PM2', context, 'late write')
    service.signal('SIGTERM')
    await expectExit(1)
    expect(service.output).toContain('PM2 has logged')
  })

  it('unless it has only interrupted a ready(), which PM2 then does not log', async (context) => {
    const { service, expectExit } = await start('PM2', context, 'not ready')
    service.signal('SIGTERM')
    await expectExit(0)
    expect(service.output).not.toContain('PM2 has logged')
  })

  it('after a handler has thrown, without a wait for its response', async (context) => {
    const { service, url, expectExit } = await start('http', context)
    fetch(`${url}/throw`).catch(() => {})
    await expectExit(1)
    expect(service.output).not.toContain('did not finish')
  })

  it.for(['http', 'PM2'])('unless the application handles the error itself: %s', async (mode, context) => {
    const { service, printed, expectExit } = await start(mode, context, 'handled')
    service.signal('SIGUSR2')
    await printed('handled')
    service.signal('SIGTERM')
    await expectExit(0)
  })

  it.for(['http', 'socket.io'])('if a write finds the node closed: %s', async (mode, context) => {
    const { service, expectExit } = await start(mode, context, 'late write')
    service.signal('SIGTERM')
    await expectExit(1)
    expect(service.output).toContain('ERR_CLOSED')
  })

  it('if a ring handler is still running when its key must move', async (context) => {
    const { counts, service, printed, expectExit } = await start('http', context, 'stuck')
    const key = Array.from({ length: 100 }, (_, i) => `order-${i}`).find((one) => !counts.owns(one)) ?? ''
    counts.request(key, undefined, { timeoutMs: 60_000 }).catch(() => {})
    await printed('working on ring')
    service.signal('SIGTERM')
    await expectExit(1)
    expect(service.output).toContain(`cut off the work on 1 key(s), such as "${key}"`)
  })

  it('if a singleton fails while it stops', async (context) => {
    const { service, printed, expectExit } = await start('http', context, 'singleton')
    await printed('feeding')
    service.signal('SIGTERM')
    await expectExit(1)
    expect(service.output).toContain('the position was not saved')
  })

  it('if other code calls process.exit(0) before the handover', async (context) => {
    const { service } = await start('http', context, 'exit')
    service.signal('SIGTERM')
    await service.closed
    expect(service.child.exitCode).toBe(1)
    expect(service.output).toContain('process.exit()')
  })
})

describe.concurrent('the workers of node:cluster', () => {
  it("are replaced by the guide's exit listener after a crash, but not after worker.kill()", async () => {
    const guide = await readFile(new URL('../../docs/deploy.md', import.meta.url), 'utf8')
    const script = `const cluster = require('node:cluster')
      cluster.setupPrimary({ exec: 'worker', execArgv: ['-e', 'setTimeout(() => process.exit(1), process.env.MS)'] })
      const [killed] = [cluster.fork({ MS: 60000 }), cluster.fork({ MS: 0 })]
      cluster.fork = () => console.log('replaced')
      ${/cluster\.on\('exit'.*/.exec(guide)?.[0]}
      killed.kill()`
    const primary = new TestProcess(process.execPath, ['-e', script], {})
    await primary.closed
    expect(primary.output).toBe('replaced\n')
  })

  it('hand over when their primary dies', async (context) => {
    const { service, expectExit } = await start('cluster', context)
    service.signal('SIGTERM')
    await expectExit(null)
  })

  it('finish their requests and hand over before handlePrimaryShutdown() exits', async (context) => {
    const { service, url, printed, expectExit } = await start('cluster with helper', context)
    const response = fetch(url)
    await printed('working on request')
    service.signal('SIGTERM')
    expect(await (await response).text()).toBe('last')
    await expectExit(0, 'request')
    expect(service.output).not.toContain('a worker has died')
  })

  it('make their primary exit with 1 if they are the last members', async (context) => {
    const { peer, service } = await start('cluster with helper', context)
    await peer.leave()
    service.signal('SIGTERM')
    await service.closed
    expect(service.child.exitCode).toBe(1)
    expect(service.output).toContain('could not hand over')
  })
})
