import { randomBytes } from 'node:crypto'
import { fastify } from 'fastify'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { store } from '../../features/store/index.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { fastifyHearsay } from '../../adapters/fastify/index.ts'
import { optionsFromEnv } from './options-from-env.ts'
import { createProbes } from './probes.ts'
import { sharedNode } from './shared-node.ts'
import { handleShutdown, Shutdown } from './shutdown.ts'

afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
  Reflect.deleteProperty(globalThis, Symbol.for('hearsay.sharedNode'))
})

describe('optionsFromEnv()', () => {
  it('returns only the options that are set', () => {
    const lists = { HEARSAY_JOIN: 'a, b:7000', HEARSAY_TAGS: 'role=web', HEARSAY_SWIM: 'probeIntervalMs=2s' }
    const values = {
      HEARSAY_NAME: '',
      HEARSAY_BIND: '[::]:7000',
      HEARSAY_PORT_COUNT: '4',
      HEARSAY_INSECURE_GOSSIP: 'yes',
    }
    expect(optionsFromEnv({ ...lists, ...values })).toStrictEqual({
      join: ['a', 'b:7000'],
      tags: { role: 'web' },
      swim: { probeIntervalMs: 2000 },
      bind: '[::]:7000',
      portCount: 4,
      insecure: true,
    })
  })

  it('accepts a pause tolerance that is valid only with the probe interval of another variable', () => {
    const variables = { HEARSAY_PAUSE_TOLERANCE_MS: '500', HEARSAY_SWIM: 'probeIntervalMs=100,probeTimeoutMs=50' }
    expect(optionsFromEnv(variables)).toMatchObject({ pauseToleranceMs: 500 })
  })

  it.for([
    ['HEARSAY_BIND', 'localhost:port', /port/],
    ['HEARSAY_JOIN', 'a:99999', /HOST:PORT/],
    ['HEARSAY_KEY', 'c2VjcmV0', /16, 24 or 32/],
    ['HEARSAY_KEY_FILE', 'no-such-file', /cannot be read/],
    ['HEARSAY_TAGS', 'web', /KEY=VALUE/],
    ['HEARSAY_PROFILE', 'lam', /one of lan, wan, local/],
    ['HEARSAY_PAUSE_TOLERANCE_MS', '0s', /pauseToleranceMs/],
    ['HEARSAY_PAUSE_TOLERANCE_MS', '10', /at least swim.probeIntervalMs/],
    ['HEARSAY_PORT_COUNT', '0', /an integer from 1/],
    ['HEARSAY_PARTITION', 'expected=many', /must be a number/],
    ['HEARSAY_COMPRESS', 'maybe', /true or false/],
  ] as const)('names %s and the expected form', ([name, value, form]) => {
    const read = (): unknown => optionsFromEnv({ HEARSAY_NAME: 'a', [name]: value })
    expect(read).toThrow(expect.objectContaining({ code: 'ERR_BAD_OPTION', option: name }))
    expect(read).toThrow(new RegExp(`^${name}: (?!.*c2VjcmV0).*${form.source}`))
  })

  it.for([
    ['HEARSAY_KEY_FILE', 'c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0'],
    ['HEARSAY_STRICT_KEY_FILE', 'c2VjcmV0c2VjcmV0c2Vjcg=='],
    ['HEARSAY_KEYRING', 'c2VjcmV0c2VjcmV0c2Vjcg=='],
    ['HEARSAY_TLS', 'cert=a,ca=a,key=-----BEGIN PRIVATE KEY-----c2VjcmV0'],
  ] as const)('does not quote a key that is in %s by mistake', ([name, value]) => {
    expect(() => optionsFromEnv({ [name]: value })).toThrow(new RegExp(`^${name}: (?!.*c2VjcmV0).*path of a file`))
  })

  it('warns of a misspelled variable, but not of those that Kubernetes injects', () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    optionsFromEnv({ HEARSAY_JION: 'a', HEARSAY_PORT: 'tcp://10.0.0.1:7946', HEARSAY_SERVICE_HOST: '10.0.0.1' })
    expect(warn.mock.calls).toEqual([
      [expect.stringMatching(/HEARSAY_JION; did you mean HEARSAY_JOIN/), expect.anything()],
    ])
  })
})

describe('createProbes()', () => {
  it('is ready from the catch-up of the node and its handles until the leave, and stays live', async () => {
    const net = virtualNetwork({ plugins: [store()] })
    const seed = await net.createNode({ name: 'seed' })
    const node = await net.createNode({ join: seed.address })
    let catchUp = (): void => {}
    const flags = { name: 'flags', ready: () => new Promise<void>((resolve) => (catchUp = resolve)) }
    const { live, ready } = createProbes(node, { waitFor: [flags] })
    const seen = async (): Promise<unknown[]> => [live().status, ready().status, await ready().text()]
    expect(await seen()).toEqual([200, 503, 'the node has not joined its cluster yet\n'])
    await net.advance(5000)
    expect(await seen()).toEqual([200, 503, '"flags" is not ready\n'])
    catchUp()
    net.crash(seed)
    await net.advance(30_000)
    expect(await seen()).toEqual([200, 200, 'ok\n'])
    const leaving = node.leave()
    expect(await seen()).toEqual([200, 503, 'the node is shutting down\n'])
    await net.settle(leaving)
    expect(live().status).toBe(200)
  })

  // regression: readyz-stays-503-after-sync-recovers
  it('is ready once an interrupted sync has completed, and not before', async () => {
    const net = virtualNetwork({ plugins: [store()], bandwidth: { bytesPerSecond: 1e6 } })
    const durable = '/sessions'
    const first = await net.createNode({ name: 'first' })
    const source = await first.store('sessions', { durable })
    for (let i = 0; i < 40; i++) await net.settle(source.set(`key-${i}`, randomBytes(60_000)))
    const second = await net.createNode({ name: 'second', join: 'first' })
    const copy = await second.store('sessions', { durable })
    const { ready } = createProbes(second, { waitFor: [copy] })
    await net.until(() => copy.size > 0)
    net.crash(first)
    await net.advance(120_000)
    expect([copy.size < 40, ready().status]).toEqual([true, 503])
    await (await net.restart(first, { join: 'second' })).store('sessions', { durable })
    await net.advance(30_000)
    expect([copy.size, ready().status]).toEqual([40, 200])
  })

  it('fails both probes if the node closes without a leave', async () => {
    const net = virtualNetwork()
    const node = await net.createNode()
    const { live, ready } = createProbes(node)
    await net.settle(node.close())
    expect([live().status, ready().status]).toEqual([503, 503])
  })
})

describe('handleShutdown()', () => {
  it('refuses invalid options before it installs a handler', async () => {
    const node = await virtualNetwork().createNode()
    const listeners = process.listenerCount('SIGINT')
    expect(() => handleShutdown(node, { server: fastify() as never })).toThrow('must be an http.Server')
    expect(() => handleShutdown(node, { delayMs: 20_000 })).toThrow('half of timeoutMs, which is 25000')
    vi.stubEnv('pm_id', '0')
    expect(() => handleShutdown(node, { delayMs: 1000 })).toThrow('half of timeoutMs, which is 1440')
    expect(process.listenerCount('SIGINT')).toBe(listeners)
  })

  // regression: under PM2, a higher `timeoutMs` alone only gets the process killed before it can report anything
  it.each([
    [{}, 100, 'raise timeoutMs'],
    [{ pm_id: '0', kill_timeout: '200' }, undefined, "raise PM2's kill_timeout"],
    [{ pm_id: '0' }, 100, "raise both timeoutMs and PM2's kill_timeout"],
  ])('names the limit that a slow step has hit, with the variables %j', async (env, timeoutMs, advice) => {
    for (const [name, value] of Object.entries({ pm_id: undefined, ...env })) vi.stubEnv(name, value)
    const shutdown = new Shutdown(await virtualNetwork().createNode(), { timeoutMs, server: [] })
    const report = vi.spyOn(shutdown.problems, 'report').mockImplementation(() => {})
    await shutdown.run('afterLeave', 'afterLeave', () => new Promise(() => {}))
    expect(report.mock.calls).toEqual([[`afterLeave did not finish in time: ${advice}`]])
  })

  it('does not blame kill_timeout if a request has hit the default limit of 7 seconds', async () => {
    for (const [name, value] of Object.entries({ pm_id: '0', kill_timeout: '30000' })) vi.stubEnv(name, value)
    const shutdown = new Shutdown(await virtualNetwork().createNode(), { server: [] })
    vi.spyOn(shutdown.servers, 'close').mockResolvedValue(['GET /report'])
    const report = vi.spyOn(shutdown.problems, 'report').mockImplementation(() => {})
    await shutdown.drain()
    expect(report.mock.calls).toEqual([[expect.stringContaining('set timeoutMs to give requests more than 7000 ms')]])
  })

  it('keeps its handlers if the node closes without a leave, because the other steps remain', async () => {
    const net = virtualNetwork()
    const listeners = process.listenerCount('SIGINT')
    const node = await net.createNode()
    const dispose = handleShutdown(node)
    await net.settle(node.close())
    expect(process.listenerCount('SIGINT')).toBe(listeners + 1)
    dispose()
  })
})

describe('fastifyHearsay', () => {
  it('answers probes, and on close leaves between the preClose and onClose hooks, and removes its signal handlers', async () => {
    const net = virtualNetwork()
    const app = fastify()
    const listeners = process.listenerCount('SIGINT')
    const node = await net.createNode()
    const closedInHook: boolean[] = []
    await app.register(fastifyHearsay, { node })
    app.addHook('onClose', async () => void closedInHook.push(node.isClosed))
    app.addHook('preClose', async () => void closedInHook.push(node.isClosed))
    expect(await app.inject('/readyz')).toMatchObject({ statusCode: 200, body: 'ok\n' })
    expect(await app.inject({ method: 'HEAD', url: '/livez' })).toMatchObject({ statusCode: 200, body: '' })
    expect(process.listenerCount('SIGINT')).toBe(listeners + 1)
    await net.settle(app.close())
    expect([closedInHook, node.isClosed, process.listenerCount('SIGINT')]).toEqual([[false, true], true, listeners])
  })
})

describe('sharedNode()', () => {
  const evaluate = (version: number) =>
    sharedNode({ bind: '127.0.0.1:0', serf: { leavePropagateMs: 1 } }, (node) => {
      nodes.push(node)
      if (version < 0) throw new Error('a typo')
      return version
    })
  const nodes: { isClosed: boolean; close(): Promise<void> }[] = []
  afterEach(() => Promise.all(nodes.splice(0).map((node) => node.close())))

  it('starts on demand, and replaces the node at each evaluation, also after a failed one', async () => {
    evaluate(0)
    const first = evaluate(1)
    expect([nodes.length, await first()]).toEqual([0, 1])
    await expect(evaluate(-1)()).rejects.toThrow('a typo')
    evaluate(2)
    evaluate(3)
    expect(await first()).toBe(3)
    expect(nodes.map(({ isClosed }) => isClosed)).toEqual([true, true, true, false])
  })

  it('replaces a node whose setup never ends', async () => {
    const stuck = sharedNode({ bind: '127.0.0.1:0' }, (node) => new Promise(() => nodes.push(node)))()
    await vi.waitUntil(() => nodes.length === 1, 60_000)
    void evaluate(1)()
    await vi.waitUntil(() => nodes.length === 2, 20_000)
    expect([await stuck, nodes[0]?.isClosed]).toEqual([1, true])
  })

  it('keeps the first node in production', async () => {
    vi.stubEnv('NODE_ENV', 'production')
    expect([await evaluate(1)(), await evaluate(2)(), nodes.length]).toEqual([1, 1, 1])
  })
})
