import { decodeUtf8, HearsayError } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import type { HearsayNode } from '../../index.ts'
import { type VirtualNetwork, type VirtualNetworkOptions, virtualNetwork } from '../../testing/index.ts'
import { WINDOW_BYTES } from '../../transport/frames.ts'
import { RemoteError } from './index.ts'

const MIB = 1024 * 1024

async function pair(options: VirtualNetworkOptions = {}): Promise<[VirtualNetwork, HearsayNode, HearsayNode]> {
  const net = virtualNetwork(options)
  const a = await net.createNode({ name: 'a' })
  const b = await net.createNode({ name: 'b', join: 'a' })
  await net.settle(b.ready())
  b.handle('echo', (payload) => payload)
  return [net, a, b]
}

/** Registers a handler that never finishes. Returns the signals of its requests. */
function hang(node: HearsayNode): AbortSignal[] {
  const signals: AbortSignal[] = []
  node.handle('hang', (_, { signal }) => new Promise(() => signals.push(signal)))
  return signals
}

/** Returns the code that a request rejects with, and checks that it does so in time. */
async function codeOf(net: VirtualNetwork, request: Promise<unknown>, withinMs = 50): Promise<unknown> {
  const error = await net.settle(
    request.catch((reason: unknown) => reason),
    withinMs,
  )
  expect(error).toBeInstanceOf(HearsayError)
  return (error as HearsayError).code
}

describe('rpc', () => {
  it('returns the response of a synchronous, asynchronous or silent handler, also on the same node', async () => {
    const [net, a, b] = await pair()
    b.handle('greet', async (payload, { from }) => (await net.sleep(10), `${decodeUtf8(payload)} ${from}`))
    b.handle('nothing', () => {})
    const requests = [
      a.request('b', 'echo', 'é'),
      a.request(b, 'greet', 'hi'),
      b.request('b', 'greet', 'hi'),
      a.request('b', 'nothing'),
    ]
    const responses = await net.settle(Promise.all(requests))
    expect(responses.map((bytes) => decodeUtf8(bytes))).toEqual(['é', 'hi a', 'hi b', ''])
    expect(a.stats().rpc).toEqual({ requests: 3, failed: 0, pending: 0, handled: 0, running: 0 })
    expect(b.stats().rpc).toMatchObject({ handled: 4, running: 0 })
  })

  it('sends the payload as it was at the time of the call', async () => {
    const [net, a] = await pair()
    const buffer = new Uint8Array(1)
    a.handle('echo', async (payload) => (await net.sleep(1), payload))
    const requests = ['b', 'b', 'a', 'a'].map((member, i) => a.request(member, 'echo', buffer.fill(i)))
    expect((await net.settle(Promise.all(requests))).map(([value]) => value)).toEqual([0, 1, 2, 3])
  })

  it('carries 16 MiB in each direction without delaying a small request', async () => {
    const [net, a, b] = await pair()
    const payload = new Uint8Array(16 * MIB)
    for (let i = 0; i < payload.length; i += 1000) payload[i] = i
    const finished: string[] = []
    const large = [1, 2].map(() => a.request('b', 'echo', payload).finally(() => finished.push('large')))
    void a.request('b', 'echo', 'small').finally(() => finished.push('small'))
    for (const response of await net.settle(Promise.all(large))) expect(Buffer.compare(response, payload)).toBe(0)
    expect(finished).toEqual(['small', 'large', 'large'])

    b.handle('huge', () => new Uint8Array(16 * MIB + 1))
    expect(await codeOf(net, a.request('b', 'echo', new Uint8Array(16 * MIB + 1)))).toBe('ERR_TOO_LARGE')
    await expect(net.settle(a.request('b', 'huge'))).rejects.toMatchObject({
      name: 'RemoteError',
      code: 'ERR_TOO_LARGE',
    })
  })

  it('queues a burst that exceeds the send buffers', async () => {
    const [net, a] = await pair()
    const requests = Array.from({ length: 500 }, (_, i) => a.request('b', 'echo', new Uint8Array(50_000).fill(i)))
    const responses = await net.settle(Promise.all(requests))
    expect(responses.every((response, i) => response[49_999] === i % 256)).toBe(true)
  })

  it.each<[unknown, string, string]>([
    [Object.assign(new Error('no user'), { code: 'ERR_NO_USER' }), 'ERR_NO_USER', 'no user'],
    [{ code: 404, message: 'gone' }, '404', 'gone'],
    [new TypeError('bug'), 'ERR_REMOTE', 'bug'],
    [Object.defineProperty(new Error('odd'), 'code', { get: () => JSON.parse('{') as unknown }), 'ERR_REMOTE', 'odd'],
    ['text', 'ERR_REMOTE', 'text'],
    [null, 'ERR_REMOTE', 'the handler failed'],
  ])('reports a handler that throws %j', async (thrown, code, message) => {
    const [net, a, b] = await pair()
    b.handle('fail', () => {
      throw thrown
    })
    const error = await net.settle(a.request('b', 'fail').catch((reason: unknown) => reason))
    expect(error).toBeInstanceOf(RemoteError)
    expect(error).toMatchObject({ code, message, member: 'b', method: 'fail' })
  })

  it('rejects promptly, each with its own code, for an unknown member, a missing handler and a crash', async () => {
    const [net, a, b] = await pair()
    expect(await codeOf(net, a.request('c', 'echo'))).toBe('ERR_NO_SUCH_MEMBER')
    await b.handle('temporary', () => '').close()
    expect(await codeOf(net, a.request('b', 'temporary'))).toBe('ERR_NO_HANDLER')
    const signals = hang(b)
    const interrupted = a.request('b', 'hang')
    await net.until(() => signals.length === 1)
    net.crash(b)
    expect(await codeOf(net, interrupted)).toBe('ERR_MEMBER_LOST')
    expect(await codeOf(net, a.request('b', 'echo'))).toBe('ERR_UNAVAILABLE') // the connection is refused
    await net.until(() => a.member('b')?.status === 'failed')
    expect(await codeOf(net, a.request('b', 'echo'))).toBe('ERR_UNAVAILABLE')
  })

  it('says that a request was not sent if the member fails during the dial', async () => {
    const [net, a, b] = await pair()
    net.cutPower(b)
    await net.until(() => a.member('b')?.status === 'suspect')
    const waiting = a.request('b', 'echo')
    expect(await codeOf(net, waiting, 15_000)).toBe('ERR_UNAVAILABLE')
  })

  it('says that a request was not sent if it was still queued when the connection stalled', async () => {
    const [net, a, b] = await pair()
    await net.settle(a.request('b', 'echo'))
    net.drop('tcp')
    const requests = Array.from({ length: 100 }, () => a.request(b, 'echo', new Uint8Array(60_000)))
    const codes = await net.settle(Promise.all(requests.map((request) => request.catch(({ code }) => code))))
    const written = codes.filter((code) => code === 'ERR_MEMBER_LOST').length
    expect(codes.slice(written)).toEqual(Array(100 - written).fill('ERR_UNAVAILABLE'))
    expect(written).toBeGreaterThan(0)
    expect(written).toBeLessThanOrEqual(Math.ceil(WINDOW_BYTES / 60_000))
  })

  it.each(['cutPower', 'pause', 'restart', 'close'] as const)('rejects before its timeout after %s', async (fault) => {
    const [net, a, b] = await pair()
    const signals = hang(b)
    const request = a.request('b', 'hang', '', { timeoutMs: 600_000 })
    request.catch(() => {})
    await net.until(() => signals.length === 1)
    await (fault === 'close' ? b.close() : net[fault](b))
    expect(await codeOf(net, request, fault === 'close' || fault === 'restart' ? 50 : 15_000)).toBe('ERR_MEMBER_LOST')
  })

  it('aborts the handler when the caller times out, aborts or crashes', async () => {
    const [net, a, b] = await pair()
    const signals = hang(b)
    const controller = new AbortController()
    const aborted = a.request('b', 'hang', '', { signal: controller.signal })
    a.request('b', 'hang').catch(() => {})
    expect(await codeOf(net, a.request('b', 'hang', '', { timeoutMs: 100 }), 110)).toBe('ERR_TIMEOUT')
    await net.advance(20)
    expect(signals.map((signal) => signal.aborted)).toEqual([false, false, true])
    controller.abort()
    expect(await codeOf(net, aborted)).toBe('ERR_ABORTED')
    expect(await codeOf(net, a.request('b', 'hang', '', { signal: controller.signal }))).toBe('ERR_ABORTED')
    await net.advance(20)
    expect(signals.map((signal) => signal.aborted)).toEqual([true, false, true])
    net.crash(a)
    await net.until(() => b.stats().rpc.running === 0, 50)
    expect(signals[1]?.aborted).toBe(true)
  })

  it('finishes running requests before it leaves, and refuses new ones', async () => {
    const [net, a, b] = await pair()
    b.handle('slow', () => net.sleep(4000).then(() => 'done'))
    const slow = a.request('b', 'slow')
    await net.advance(100)
    const leaving = b.leave()
    expect(await codeOf(net, a.request('b', 'slow'))).toBe('ERR_UNAVAILABLE')
    await net.settle(leaving)
    expect(b.stats().rpc.handled).toBe(1)
    expect(decodeUtf8(await slow)).toBe('done')
  })

  it("blames its own leave, not the member, if a request is interrupted after the leave's announcement", async () => {
    const [net, , b] = await pair()
    const caller = await net.createNode({ name: 'c', join: 'a', serf: { leavePropagateMs: 12_000 } })
    await net.advance(1000)
    hang(b)
    const code = caller.request('b', 'hang').catch((error: unknown) => (error as HearsayError).code)
    void caller.leave()
    await net.until(() => b.member('c')?.status === 'left')
    caller.reputation.quarantine('b') // like any other way of losing a member
    expect([await net.settle(code), caller.isClosed]).toEqual(['ERR_CLOSED', false])
  })

  it('aborts a request that is read after its caller has left, and does not wait for that caller in a leave', async () => {
    const [net, a, b] = await pair()
    const signals: AbortSignal[] = []
    b.handle('slow', (_, { signal }) => (signals.push(signal), net.sleep(10).then(() => 'done')))
    await net.settle(a.request('b', 'echo'))
    const heal = net.partitionOneWay([a], [b])
    a.request('b', 'slow').catch(() => {})
    await net.advance(700) // TCP sends the request again after 1.4 s
    heal()
    const leaving = a.leave()
    await net.until(() => b.member('a')?.status === 'left')
    expect(signals).toHaveLength(0)
    await net.settle(leaving)
    await net.until(() => signals.length === 1)
    expect(await net.settle(b.leave(), 5000)).toEqual({ unconfirmed: [] })
    expect(signals[0]?.aborted).toBe(true)
  })

  it('rejects its requests and aborts its handlers when it closes', async () => {
    const [net, a, b] = await pair()
    const [signals] = [hang(a), hang(b)]
    b.request('a', 'hang').catch(() => {})
    const own = a.request('b', 'hang')
    await net.until(() => signals.length === 1)
    void a.close()
    expect([await codeOf(net, own), await codeOf(net, a.request('b', 'echo'))]).toEqual(['ERR_CLOSED', 'ERR_CLOSED'])
    expect(signals[0]?.aborted).toBe(true)
  })

  it('limits the requests that one caller has running', async () => {
    const [net, a, b] = await pair()
    const signals = hang(b)
    for (let i = 0; i < 10_000; i++) a.request('b', 'hang').catch(() => {})
    expect(await codeOf(net, a.request('b', 'hang'), 5000)).toBe('ERR_BUSY')
    expect(signals).toHaveLength(10_000)
  })

  it('reports a member without the protocol', async () => {
    const [net, a] = await pair()
    await net.createNode({
      name: 'c',
      join: 'a',
      plugins: [{ name: 'rpc', replacesDefault: true, setup: () => ({ handle: () => {} }) }],
    })
    await net.until(() => a.member('c') !== undefined)
    expect(await codeOf(net, a.request('c', 'echo'))).toBe('ERR_UNSUPPORTED')
  })

  it('rejects invalid arguments', async () => {
    const [net, a, b] = await pair()
    const request = a.request.bind(a) as (...args: unknown[]) => Promise<unknown>
    const calls = [
      [1, 'echo'],
      ['b', ''],
      ['b', 'x'.repeat(129)],
      ['b', 'echo', {}],
    ]
    for (const options of [{ timeout: 5 }, { timeoutMs: 0 }, { timeoutMs: Number.NaN }, { signal: {} }, 5, null])
      calls.push(['b', 'echo', '', options] as never)
    for (const args of calls) expect(await codeOf(net, request(...args)), JSON.stringify(args)).toBe('ERR_BAD_OPTION')
    expect(() => b.handle('echo', () => '')).toThrow(/already has a handler/)
    expect(() => b.handle('other', 'text' as never)).toThrow(/must be a function/)
    expect(a.stats().rpc.pending).toBe(0)
  })
})

describe('a leave with a handler that never finishes', () => {
  it('reports the method, and no failure of the plugin', async () => {
    const [net, a, b] = await pair()
    const warnings: string[] = []
    b.on('warning', ({ code }) => warnings.push(code))
    const signals = hang(b)
    a.request('b', 'hang').catch(() => {})
    await net.until(() => signals.length > 0)
    const { unconfirmed } = await net.settle(b.leave())
    expect([unconfirmed, warnings]).toMatchObject([[{ kind: 'request', name: 'hang' }], ['ERR_UNCONFIRMED']])
  })
})

it.for(['hearsay.map.key', '_hearsay_mine'])('refuses the reserved method name %s', async (name) => {
  const [, a] = await pair()
  expect(() => a.handle(name, () => '')).toThrow(/reserved/)
  expect(() => a.handle.call(undefined, name, () => '')).toThrow(/reserved/)
})
