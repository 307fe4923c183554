import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, it, onTestFinished } from 'vitest'
import { freePort } from '../../../test/support/free-ports.ts'
import { waitUntil } from '../../../test/support/wait-until.ts'
import { invariant } from '../../hearsay/src/core/invariant.ts'
import type { Logger } from '../../hearsay/src/node/api.ts'
import type { Plugin } from '../../hearsay/src/node/plugin.ts'
import { type Agent, type AgentOptions, createAgent } from './agent.ts'
import { VERSION } from './version.ts'

const running: Agent[] = []

async function start(options: AgentOptions = {}): Promise<Agent> {
  const serf = { leavePropagateMs: 20 }
  const agent = await createAgent({ name: 'a', bind: '127.0.0.1:0', http: '127.0.0.1:0', serf, ...options })
  running.push(agent)
  return agent
}

afterEach(async () => {
  await Promise.all(running.splice(0).map((agent) => agent.close()))
})

function isListening(http: string | undefined): Promise<boolean> {
  return fetch(`http://${http}/v1/hearsay/health/live`).then(
    () => true,
    () => false,
  )
}

/** Creates a logger that records each entry as "level message". */
function recordingLogger(): { lines: string[]; logger: Logger } {
  const lines: string[] = []
  const at = (level: string) => (_fields: object, message: string) => void lines.push(`${level} ${message}`)
  return { lines, logger: { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') } }
}

describe('Agent', () => {
  it('stops with a failure if an invariant is violated', async () => {
    let violate = (): void => {}
    const buggy: Plugin = {
      name: 'buggy',
      setup(context) {
        violate = () => context.run(() => invariant(false, 'the books balance'))
        return {}
      },
    }
    const agent = await start({ plugins: [buggy] })
    expect(violate).toThrow()
    await agent.closed
    expect(agent.failure).toMatchObject({ code: 'ERR_INVARIANT' })
  })

  it('keeps a rotated key in its data directory, until another key is configured', async () => {
    const dataDir = mkdtempSync(join(tmpdir(), 'hearsay-agent-'))
    onTestFinished(() => rmSync(dataDir, { recursive: true }))
    const ringWith = async (key: string | Uint8Array, rotates = false): Promise<readonly string[]> => {
      const { node } = await start({ key, dataDir })
      if (rotates) for await (const _ of node.keys.rotate());
      const { ring } = node.keys
      await running.pop()?.close()
      return ring
    }
    const first = Buffer.alloc(16, 1)
    const second = Buffer.alloc(16, 2)
    const rotated = await ringWith(first, true)
    expect(await ringWith(`${first.toString('base64')}\n`)).toEqual(rotated)
    expect(await ringWith(second)).not.toContain(rotated[0])
  })

  it('returns and logs what it could not hand over within leaveTimeoutMs', async () => {
    const { lines, logger } = recordingLogger()
    const agent = await start({ logger, leaveTimeoutMs: 50 })
    agent.node.handle('stuck', () => new Promise(() => {}))
    agent.node.request('a', 'stuck').catch(() => {})
    await waitUntil('the handler runs', () => agent.node.stats().rpc.running === 1)
    expect((await agent.leave()).unconfirmed).toMatchObject([{ kind: 'request', name: 'stuck' }])
    expect(lines).toContain('error left the cluster with data that no peer confirmed')
    expect(lines).toContainEqual(expect.stringMatching(/^warn requests for "stuck"/))
  })

  it.each([0, Number.NaN, '5'])('rejects a leaveTimeoutMs of %s at startup', async (leaveTimeoutMs) => {
    await expect(start({ leaveTimeoutMs: leaveTimeoutMs as number })).rejects.toThrow(/leaveTimeoutMs/)
  })

  it('keeps its default store when a request opens another one', async () => {
    const agent = await start({ stores: { config: {} } })
    await agent.store('confg')
    expect((await agent.store()).name).toBe('config')
  })

  it('reports its configuration, including defaults', async () => {
    const agent = await start({ tags: { role: 'web' } })
    const { uptimeMs, ...info } = agent.info()
    expect(info).toMatchObject({
      schema: 1,
      name: 'a',
      address: agent.node.address,
      http: agent.httpAddress,
      version: VERSION,
      profile: 'lan',
      dialect: 'serf',
      encrypted: false,
      label: null,
      tags: { role: 'web' },
      stats: { liveMembers: 1 },
    })
    expect(uptimeMs).toBeGreaterThanOrEqual(0)
    const key = Buffer.alloc(16, 1).toString('base64')
    const other = await start({ name: 'b', profile: 'local', dialect: 'memberlist', label: 'blue', key, http: false })
    expect(other.info()).toMatchObject({
      profile: 'local',
      dialect: 'memberlist',
      label: 'blue',
      encrypted: true,
      http: 'off',
    })
  })

  it('leaves gracefully, so that peers do not mark it as failed, and stops its server', async () => {
    const a = await start()
    const b = await start({ name: 'b' })
    await b.node.join(a.node.address)
    const { httpAddress } = b
    await Promise.all([b.leave(), b.leave()])
    await b.closed
    await waitUntil('a sees b left', () => a.node.member('b')?.status === 'left')
    expect(await isListening(httpAddress)).toBe(false)
    expect(await isListening(a.httpAddress)).toBe(true)
  })

  it('stops at the end of an "await using" block', async () => {
    let ended: Promise<void> | undefined
    {
      await using agent = await start()
      ended = agent.closed
    }
    await ended
    expect(running[0]?.node.isClosed).toBe(true)
  })

  it('stops when its node is closed, leaves or is aborted', async () => {
    const abort = new AbortController()
    const agents = await Promise.all([start(), start({ name: 'b' }), start({ name: 'c', signal: abort.signal })])
    const [a, b] = agents
    const addresses = agents.map(({ httpAddress }) => httpAddress)
    await Promise.all([a.node.close(), b.node.leave()])
    abort.abort()
    await Promise.all(agents.map((agent) => agent.closed))
    for (const address of addresses) expect(await isListening(address)).toBe(false)
  })

  it('logs one line per membership change, without event payloads', async () => {
    const { lines, logger } = recordingLogger()
    const a = await start({ logger })
    const b = await start({ name: 'b' })
    await b.node.join(a.node.address)
    b.node.sendEvent('deploy', 'secret')
    await waitUntil('the event is logged', () => lines.includes('debug user event'))
    await b.leave()
    await waitUntil('the leave is logged', () => lines.includes('info member left'))
    expect(lines.filter((line) => line === 'info member joined')).toHaveLength(1)
    expect(lines.join()).not.toContain('secret')
  })
})

describe('an agent with a data directory', () => {
  it('rejoins its cluster without a seed', async () => {
    const dataDir = mkdtempSync(join(tmpdir(), 'hearsay-agent-'))
    try {
      const a = await start()
      const before = await start({ name: 'b', dataDir, join: a.node.address })
      await waitUntil('b sees a', () => before.node.members().length === 2)
      await before.close()
      const after = await start({ name: 'b', dataDir, snapshot: undefined })
      await waitUntil('b sees a again', () => after.node.member('a')?.status === 'alive')
      await after.close() // before closing, a temporary snapshot file may exist
      expect(readdirSync(dataDir)).toEqual(['.cluster.json', '.lock', '.meta.json', '.snapshot'])
    } finally {
      await Promise.all(running.splice(0).map((agent) => agent.close()))
      rmSync(dataDir, { recursive: true, force: true })
    }
  })
})

describe('the stores of an agent', () => {
  it('survive a restart if there is a data directory, including stores opened on demand', async () => {
    const parent = mkdtempSync(join(tmpdir(), 'hearsay-agent-'))
    const options = { dataDir: join(parent, 'data'), stores: { inventory: {} } }
    try {
      const before = await start(options)
      for (const name of ['inventory', '../Other']) await (await before.store(name)).set('key', name)
      await expect(start({ ...options, name: 'b' })).rejects.toMatchObject({ code: 'ERR_BUSY' })
      await before.close()
      const after = await start(options)
      const sizes = Object.fromEntries(after.node.stores().map(({ name, size }) => [name, size]))
      expect(sizes).toEqual({ inventory: 1, '../Other': 1 })
      expect((await after.store('../Other')).get('key')?.text).toBe('../Other')
      expect(readdirSync(parent)).toEqual(['data'])
    } finally {
      await Promise.all(running.splice(0).map((agent) => agent.close()))
      rmSync(parent, { recursive: true })
    }
  })

  it('are reopened after being closed, and limited to 64', async () => {
    const agent = await start()
    const store = await agent.store('0')
    expect(await agent.store('0')).toBe(store)
    await store.close()
    expect(await agent.store('0')).not.toBe(store)
    await Promise.all(Array.from({ length: 63 }, (_, i) => agent.store(`${i + 1}`)))
    await expect(agent.store('one more')).rejects.toMatchObject({ code: 'ERR_STORE_FULL' })
  })
})

describe('an agent that fails to start', () => {
  it('releases the gossip port', async () => {
    const taken = await start()
    const port = await freePort()
    const options = { name: 'b', bind: `127.0.0.1:${port}` }
    const http = taken.httpAddress ?? ''
    await expect(createAgent({ ...options, http })).rejects.toMatchObject({ code: 'ERR_PORT_IN_USE' })
    expect((await start(options)).node.address).toBe(options.bind)
  })

  it('reports why a store cannot be opened', async () => {
    const stores = { carts: { policy: 'read-only-minority' as const } }
    await expect(start({ stores })).rejects.toThrow('set the node option "partition"')
    await expect(start({ dataDir: '/no/such/parent' })).rejects.toMatchObject({ code: 'ERR_NO_SUCH_FILE' })
  })

  it('rejects if the signal aborts before or during startup', async () => {
    const options = { name: 'b', bind: '127.0.0.1:0', http: '127.0.0.1:0' }
    await expect(createAgent({ ...options, signal: AbortSignal.abort() })).rejects.toMatchObject({
      code: 'ERR_ABORTED',
    })
    const abort = new AbortController()
    const starting = createAgent({ ...options, signal: abort.signal })
    abort.abort()
    await expect(starting).rejects.toMatchObject({ code: 'ERR_ABORTED' })
  })
})
