import { HearsayError } from 'hearsay'
import type { StrongStore } from 'hearsay/plugins'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { freePort } from '../../../../test/support/free-ports.ts'
import { KvAgent, type Pair } from '../../../../test/support/kv-agents.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { SessionMonitor } from './session-monitor.ts'
import { Sessions } from './sessions.ts'
import { FOLDERS } from './strong-reader.ts'

const STRONG = { strongStore: { embedded: 'a' } }

afterEach(() => void vi.restoreAllMocks())

async function startPair(): Promise<[KvAgent, KvAgent]> {
  const a = await KvAgent.start('a', STRONG)
  return [a, await KvAgent.start('b', STRONG, a)]
}

function storeOf({ agent }: KvAgent): StrongStore {
  return agent.strongStore as StrongStore
}

/** Shortens the leases of an agent, which are otherwise at least 5 seconds. Returns the requested TTLs. */
function shortenLeases(agent: KvAgent): number[] {
  const requested: number[] = []
  const grant = storeOf(agent).grantLease.bind(storeOf(agent))
  vi.spyOn(storeOf(agent), 'grantLease').mockImplementation((ttlMs) => {
    requested.push(ttlMs)
    return grant(1000)
  })
  return requested
}

/** Ends a session as the expiry of its lease would. */
async function expire(agent: KvAgent, id: string): Promise<void> {
  await storeOf(agent).transact({ operations: [{ type: 'delete', key: `consul/session/${id}/valid` }] })
}

/** Runs an action between an agent's next read of a key and its commit. The catalog commits in the background. */
function beforeNextCommit(agent: KvAgent, action: () => Promise<unknown>): void {
  const transact = storeOf(agent).transact.bind(storeOf(agent))
  const spy = vi.spyOn(storeOf(agent), 'transact').mockImplementation(async (transaction) => {
    if (
      transaction.guards?.some((guard) => 'modRevision' in guard && 'key' in guard && guard.key.startsWith(FOLDERS.kv))
    ) {
      spy.mockRestore()
      await action()
    }
    return transact(transaction)
  })
}

function txn(...steps: [verb: string, key: string, more?: object][]): object[] {
  return steps.map(([Verb, Key, more]) => ({ KV: { Verb, Key, ...more } }))
}

it('grants no lock after a restart has lost the locks, but serves keys and the catalog', async () => {
  const b = await KvAgent.start('b', STRONG)
  const a = await KvAgent.start('a', STRONG, b)
  expect(await b.text(`PUT kv/lock?acquire=${await b.session()}`)).toBe('true')
  await a.agent.leave()
  const next = await KvAgent.start('a', STRONG, b)
  expect(await next.call(`PUT kv/lock?acquire=${await next.session()}`)).toMatchObject({
    status: 503,
    text: expect.stringContaining('a restart has lost its locks'),
  })
  expect(await next.text('PUT kv/key', 'value')).toBe('true')
  expect((await next.call('PUT agent/service/register', { Name: 'web' })).status).toBe(200)
}, 30_000)

describe('check-and-set', () => {
  it('loses no update when two agents increment a counter', async () => {
    const [a, b] = await startPair()
    const increment = async (agent: KvAgent): Promise<void> => {
      for (let isDone = false; !isDone; ) {
        const { Value = null, ModifyIndex = 0 } = (await agent.pair('n')) ?? {}
        isDone = (await agent.text(`PUT kv/n?cas=${ModifyIndex}`, String(Number(atob(Value ?? '')) + 1))) === 'true'
      }
    }
    await Promise.all(Array.from({ length: 10 }, (_, at) => increment(at % 2 === 0 ? a : b)))
    expect([await a.text('GET kv/n?raw'), await a.text('DELETE kv/n?cas=0')]).toEqual(['10', 'false'])
  })

  it('reports an unknown outcome as 503, and does not repeat the write', async () => {
    const a = await KvAgent.start('a', STRONG)
    beforeNextCommit(a, () => Promise.reject(new HearsayError('ERR_OUTCOME_UNKNOWN', 'the connection broke')))
    const { status, text } = await a.call('PUT kv/k?cas=0')
    expect([status, text, await a.pair('k')]).toEqual([503, expect.stringContaining('outcome is unknown'), undefined])
  })

  it('fails a blocking query while the store is unreachable, so that the holder of a lock notices', async () => {
    const [a, b] = await startPair()
    const { index } = await b.call('GET kv/k')
    const blocked = b.call(`GET kv/k?index=${index}`)
    await b.call(`GET kv/k?index=${index}&wait=50ms`)
    vi.spyOn(storeOf(b), 'read').mockRejectedValue(new HearsayError('ERR_UNAVAILABLE', 'unreachable'))
    expect([(await blocked).status, (await a.call('GET kv/k')).status]).toEqual([503, 404])
  })

  it('sends a burst of writes to the store a few at a time, and still renews sessions', async () => {
    const a = await KvAgent.start('a', STRONG)
    const id = await a.session()
    const transact = storeOf(a).transact.bind(storeOf(a))
    let resume = (): void => {}
    const paused = new Promise<void>((resolve) => (resume = resolve))
    let started = 0
    vi.spyOn(storeOf(a), 'transact').mockImplementation((one) => {
      if (!JSON.stringify(one).includes('/kv/k')) return transact(one)
      started++
      return paused.then(() => transact(one))
    })
    const writes = Array.from({ length: 60 }, (_, at) => a.text(`PUT kv/k${at}`))
    await waitUntil('the writes have started', () => started >= 32)
    expect([(await a.call(`PUT session/renew/${id}`)).status, started]).toEqual([200, 32])
    resume()
    expect(new Set(await Promise.all(writes))).toEqual(new Set(['true']))
  })

  it('serves many blocking queries with one watch', async () => {
    const a = await KvAgent.start('a', STRONG)
    await a.session() // the monitor's watch has started
    const watch = vi.spyOn(storeOf(a), 'watch')
    const { index } = await a.call('GET kv/k')
    const blocked = Array.from({ length: 100 }, (_, at) =>
      a.call(`GET kv/${at % 2 ? 'k?' : '?recurse&'}index=${index}`),
    )
    await a.call(`GET kv/k?index=${index}&wait=200ms`)
    await a.call('PUT kv/k')
    expect(new Set((await Promise.all(blocked)).map(({ status }) => status))).toEqual(new Set([200]))
    expect(watch.mock.calls.filter(([range]) => JSON.stringify(range).includes('/kv/'))).toHaveLength(1)
  })
})

describe('locks', () => {
  it('have one holder, keep it across plain writes, and have no delay after a release', async () => {
    const [a, b] = await startPair()
    const one = await a.session({ LockDelay: '60s' })
    const two = await b.session()
    beforeNextCommit(b, () => a.call(`PUT kv/l?acquire=${one}`))
    expect(await b.text(`PUT kv/l?acquire=${two}`)).toBe('false')
    expect(await a.text(`PUT kv/l?acquire=${one}`, 'v')).toBe('true')
    expect(await b.pair('l')).toMatchObject({ Session: one, LockIndex: 1 })
    expect([await b.text('PUT kv/l', 'w'), await b.text(`PUT kv/l?release=${two}`)]).toEqual(['true', 'false'])
    expect([await a.text(`PUT kv/l?release=${one}`), await b.text(`PUT kv/l?acquire=${two}`)]).toEqual(['true', 'true'])
    await a.call(`PUT session/destroy/${one}`)
    expect((await a.pair('l'))?.Session).toBe(two)
  })

  it('are not granted to a session that ends during the request', async () => {
    const a = await KvAgent.start('a', STRONG)
    const id = await a.session()
    beforeNextCommit(a, () => a.call(`PUT session/destroy/${id}`))
    expect(await a.call(`PUT kv/l?acquire=${id}`)).toMatchObject({ status: 500, text: `invalid session "${id}"` })
  })

  it('are released or deleted, and then delayed, without any background task', async () => {
    vi.spyOn(SessionMonitor.prototype, 'run').mockResolvedValue()
    const a = await KvAgent.start('a', STRONG)
    const read = await a.session()
    const deleted = await a.session({ Behavior: 'delete' })
    const taken = await a.session({ LockDelay: '1s' })
    for (const [key, id] of Object.entries({ read, deleted, taken })) {
      await a.call(`PUT kv/${key}?acquire=${id}`)
      await expire(a, id)
    }
    expect(await a.text(`GET session/info/${read}`)).toBe('[]')
    expect((await a.call(`PUT session/renew/${read}`)).status).toBe(404)
    expect([await a.pair('read'), await a.pair('deleted')]).toEqual([
      expect.not.objectContaining({ Session: read }),
      undefined,
    ])
    const next = await a.session()
    expect(await a.text(`PUT kv/taken?acquire=${next}`)).toBe('false')
    await a.call('DELETE kv/taken')
    expect(await a.text(`PUT kv/taken?acquire=${next}`)).toBe('false')
    await waitUntil('the delay ends', async () => (await a.text(`PUT kv/taken?acquire=${next}`)) === 'true')
  })

  it('are all released, even if they exceed the limits of one transaction', async () => {
    const a = await KvAgent.start('a', STRONG)
    const Session = await a.session({ LockDelay: '1s' })
    for (const tree of 'abc')
      await a.call('PUT txn', Array.from({ length: 50 }, (_, at) => txn(['lock', `${tree}/${at}`, { Session }])).flat())
    for (const key of 'xyz') await a.call(`PUT kv/${key}?acquire=${Session}`, 'v'.repeat(524_288))
    expect(await a.text(`PUT session/destroy/${Session}`)).toBe('true')
    const { entries } = await storeOf(a).read({ prefix: 'consul/' })
    expect(entries.filter(({ key }) => key.startsWith('consul/kv/'))).toHaveLength(153)
    expect(entries.filter(({ key, value }) => `${key}${Buffer.from(value).toString()}`.includes(Session))).toEqual([])
  })
})

describe('sessions', () => {
  /** Takes a lock, and returns a function that waits until a blocking query on `observer` reports its release. */
  async function hold(holder: KvAgent, observer: KvAgent, settings: object): Promise<() => Promise<void>> {
    const id = await holder.session(settings)
    expect(await holder.text(`PUT kv/${id}?acquire=${id}`)).toBe('true')
    const blocked = observer.call(`GET kv/${id}?index=${(await observer.pair(id))?.ModifyIndex}`)
    return async () => {
      expect((JSON.parse((await blocked).text) as Pair[])[0]).not.toHaveProperty('Session')
      expect(await observer.text(`GET session/info/${id}`)).toBe('[]')
    }
  }

  it('end when their TTL passes, which wakes blocking queries', async () => {
    const a = await KvAgent.start('a', STRONG)
    const requested = shortenLeases(a)
    const released = await hold(a, a, { TTL: '10s' })
    expect(requested).toContain(20_000)
    await released()
  })

  it('end when a bound check turns critical, however briefly', async () => {
    const [a, b] = await startPair()
    const { catalog } = b.agent.node
    catalog.register({ name: 'db', checks: [{ id: 'service:db', status: 'passing' }] })
    const released = await hold(b, a, { ServiceChecks: [{ ID: 'service:db' }] })
    const unbound = await b.session()
    catalog.setStatus('db', 'critical')
    expect(await b.text('PUT session/create', { Checks: ['service:db'] })).toBe(
      "Check 'service:db' is in critical state",
    )
    catalog.setStatus('db', 'passing')
    await released()
    expect(await a.text('GET session/node/b')).toContain(unbound)
  })

  it.each(['close', 'leave'] as const)('end after their agent is gone by %s()', async (how) => {
    const swim = { probeIntervalMs: 100, probeTimeoutMs: 50 }
    const a = await KvAgent.start('a', { ...STRONG, swim })
    const b = await KvAgent.start('b', { ...STRONG, swim }, a)
    shortenLeases(b)
    const released = await hold(b, a, {})
    await b.agent[how]()
    await released()
  })

  it('outlive a restart of their agent within the grace period', async () => {
    const bind = `127.0.0.1:${await freePort()}`
    const a = await KvAgent.start('a', STRONG)
    const b = await KvAgent.start('b', { ...STRONG, bind }, a)
    const id = await b.session()
    await b.agent.leave({ restart: true })
    const restarted = await KvAgent.start('b', { ...STRONG, bind }, a)
    await restarted.session()
    const { index } = await a.call(`GET session/info/${id}`)
    expect(await a.text(`GET session/info/${id}?index=${index}&wait=100ms`)).toContain(id)
  })

  it('are not ended during a restart by an agent that is cut off from their node', async () => {
    const [a, b] = await startPair()
    const id = await b.session()
    const [presence] = (await storeOf(a).read({ key: 'consul/session/@b' })).entries
    await b.agent.leave({ restart: true })
    vi.spyOn(Math, 'random').mockReturnValue(0)
    vi.spyOn(a.agent.node.catalog.view, 'node').mockReturnValue(undefined)
    await storeOf(a).revokeLease(presence?.lease ?? '')
    const { index } = await a.call(`GET session/info/${id}`)
    expect(await a.text(`GET session/info/${id}?index=${index}&wait=400ms`)).toContain(id)
  })

  it('are not ended by an agent that does not see their node, while their own agent runs', async () => {
    const [a, b] = await startPair()
    const id = await b.session()
    const own = await a.session()
    vi.spyOn(Math, 'random').mockReturnValue(0)
    vi.spyOn(a.agent.node.catalog.view, 'node').mockReturnValue(undefined)
    for (const { agent } of [a, b]) agent.node.catalog.register({ name: 'change' })
    await waitUntil('a has both changes', () => a.agent.node.catalog.view.instances('change').length === 2)
    await waitUntil('a has ended its own', async () => (await a.text(`GET session/info/${own}`)) === '[]')
    const { index } = await b.call(`GET session/info/${id}`)
    expect(await b.text(`GET session/info/${id}?index=${index}&wait=500ms`)).toContain(id)
  })
})

describe('an agent that has never seen the node of a session', () => {
  /** Stores a session of the node `far`, which is in no member list. */
  async function storeSession(a: KvAgent, agent: string, graceMs: number): Promise<string> {
    const settings = { name: '', node: 'far', agent, graceMs, behavior: 'release', lockDelayNs: 0, ttl: '' } as const
    const sessions = new Sessions(storeOf(a), AbortSignal.abort())
    return sessions.create({ ...settings, checks: [], nodeChecks: ['serfHealth'], serviceChecks: [] }, 0)
  }

  it('ends it only when the node has been absent from the store for the grace period', async () => {
    vi.spyOn(Math, 'random').mockReturnValue(0)
    const a = await KvAgent.start('a', STRONG)
    const exists = async (id: string): Promise<boolean> => (await a.text(`GET session/info/${id}`)) !== '[]'
    await storeOf(a).transact({ operations: [{ type: 'put', key: 'presence/far', value: Buffer.of() }] })
    const short = [await storeSession(a, 'a', 0), await storeSession(a, 'far', 0)]
    const long = [await storeSession(a, 'a', 60_000), await storeSession(a, 'far', 60_000)]
    const { index } = await a.call('GET session/list')
    expect(JSON.parse(await a.text(`GET session/list?index=${index}&wait=400ms`))).toHaveLength(4)
    await storeOf(a).transact({ operations: [{ type: 'delete', key: 'presence/far' }] })
    for (const id of short) await waitUntil('the session ends', async () => !(await exists(id)))
    expect(await Promise.all(long.map(exists))).toEqual([true, true])
  })
})

describe('a prefix that is larger than one read', () => {
  it('is listed and deleted without its values, and its ended sessions still start their lock delay', async () => {
    vi.spyOn(SessionMonitor.prototype, 'run').mockResolvedValue()
    const a = await KvAgent.start('a', STRONG)
    await a.fill('big/', 33, 524_288)
    const deleted = await a.session({ Behavior: 'delete' })
    const delayed = await a.session({ LockDelay: '60s' })
    for (const id of [deleted, delayed]) await a.call(`PUT kv/big/${id}?acquire=${id}`)
    await expire(a, deleted)
    const listed = await a.call('GET kv/big/?keys')
    expect(JSON.parse(listed.text)).toHaveLength(34)
    await expire(a, delayed)
    expect(await a.text('DELETE kv/big/?recurse')).toBe('true')
    expect((await a.call(`GET kv/big/?keys&index=${listed.index}`)).status).toBe(404)
    expect(await a.text(`PUT kv/big/${delayed}?acquire=${await a.session()}`)).toBe('false')
  })

  it('is listed in pages', async () => {
    const a = await KvAgent.start('a', STRONG)
    await a.fill('many/', 20_001, 0)
    expect(JSON.parse(await a.text('GET kv/many/?keys'))).toHaveLength(20_001)
  })

  it('is listed as it was at one moment, although writes come between its pages', async () => {
    const a = await KvAgent.start('a', STRONG)
    await a.fill('many/m', 20_001, 0)
    const transact = storeOf(a).transact.bind(storeOf(a))
    const put = (key: string) => ({ type: 'put', key: `${FOLDERS.kv}many/${key}`, value: Buffer.of() }) as const
    const remove = (key: string) => ({ type: 'delete', key: `${FOLDERS.kv}many/${key}` }) as const
    await transact({ operations: [put('a-old'), put('z-old')] })
    const writes = [[remove('a-old'), remove('z-old'), put('a-new'), put('a-😀'), put('a-\uffff'), put('z-new')]]
    vi.spyOn(storeOf(a), 'transact').mockImplementation(async (transaction) => {
      const isLaterPage = transaction.operations.some((step) => step.type === 'get' && step.after !== undefined)
      if (isLaterPage) await transact({ operations: writes.pop() ?? [put('m0')] })
      return transact(transaction)
    })
    const keys = JSON.parse(await a.text('GET kv/many/?keys')) as string[]
    expect(writes).toEqual([])
    const others = keys.filter((key) => !key.startsWith('many/m'))
    expect(others).toEqual(['many/a-new', 'many/a-\uffff', 'many/a-😀', 'many/z-new'])
    expect(keys).toHaveLength(20_005)
  })

  it('is listed in smaller pages if its keys are long', async () => {
    const a = await KvAgent.start('a', STRONG)
    const b = await KvAgent.start('b', STRONG, a)
    await a.fill('k'.repeat(3990), 4500, 0)
    expect(JSON.parse(await b.text('GET kv/?keys'))).toHaveLength(4500)
  })
})

describe('odd input that Consul accepts', () => {
  // regression: unknown-session-id-is-an-error
  it.each(['7'.repeat(36), `${'7'.repeat(34)}--`])('treats %s as the id of a missing session', async (id) => {
    const a = await KvAgent.start('a', STRONG)
    expect([await a.text(`GET session/info/${id}`), await a.text(`PUT session/destroy/${id}`)]).toEqual(['[]', 'true'])
    expect((await a.call(`PUT session/renew/${id}`)).status).toBe(404)
  })

  it('binds a session to a node whose name is in another case, and locks a key of the greatest length', async () => {
    const a = await KvAgent.start('a', STRONG)
    const id = await a.session({ Node: 'A', LockDelay: '1s' })
    const key = 'k'.repeat(4000)
    expect(await a.text(`PUT kv/${key}?acquire=${id}`)).toBe('true')
    await a.call(`PUT session/destroy/${id}`)
    expect(await a.pair(key)).not.toHaveProperty('Session')
  })

  it('accepts the empty transaction of a Go client, and any text as a session', async () => {
    const a = await KvAgent.start('a', STRONG)
    const statusOf = async (body: string | object): Promise<number> => (await a.call('PUT txn', body)).status
    const step = (Verb: string, Session: string): object => [{ KV: { Verb, Key: 'k', Session } }]
    expect([await statusOf('null'), await statusOf(step('set', 'x'.repeat(5000)))]).toEqual([200, 200])
    for (const id of ['x'.repeat(5000), `${await a.session()}/..`]) expect(await statusOf(step('lock', id))).toBe(409)
  })
})

describe('/v1/txn', () => {
  const keysOf = (text: string): string[] =>
    (JSON.parse(text) as { Results: { KV: Pair }[] }).Results.map(({ KV }) => KV.Key)

  it('replaces a tree of any size, including a key that is added meanwhile', async () => {
    const [a, b] = await startPair()
    for (const tree of ['t/a', 't/b'])
      await a.call('PUT txn', Array.from({ length: 128 }, (_, at) => txn(['set', `${tree}${at}`])).flat())
    beforeNextCommit(a, () => b.call('PUT kv/t/late'))
    const replaced = await a.text('PUT txn', txn(['delete-tree', 't/'], ['set', 't/a10'], ['get-tree', 't/']))
    expect([keysOf(replaced), await b.text('GET kv/?keys')]).toEqual([['t/a10', 't/a10'], '["t/a10"]'])
  })

  it('returns a tree as it was at the commit', async () => {
    const [a, b] = await startPair()
    await a.call('PUT txn', txn(['set', 't/1'], ['set', 't/2']))
    beforeNextCommit(a, () => b.call('DELETE kv/t/1'))
    expect(keysOf(await a.text('PUT txn', txn(['get-tree', 't/'], ['set', 'x'])))).toEqual(['t/2', 'x'])
  })

  it('applies nothing if a step fails, and keeps 64-bit flags', async () => {
    const a = await KvAgent.start('a', STRONG)
    const failed = await a.call('PUT txn', txn(['set', 'k'], ['check-not-exists', 'k'], ['get', 'none']))
    expect([failed.status, await a.pair('k')]).toEqual([409, undefined])
    expect(JSON.parse(failed.text)).toMatchObject({ Results: null, Errors: [{ OpIndex: 1 }, { OpIndex: 2 }] })
    const flags = '"Flags":18446744073709551615'
    expect(await a.text('PUT txn', `[{"kv":{"verb":"set","key":"k",${flags}}}]`)).toContain(flags)
  })

  it('rejects what is malformed, too large or not allowed', async () => {
    const secret = 's'.repeat(22)
    const a = await KvAgent.start('a', { ...STRONG, acl: { tokens: { app: { secret, rules: ['kv:app/:write'] } } } })
    const malformed = [
      '',
      '{}',
      '['.repeat(100_000),
      [{ Node: {} }],
      ...[{ Value: '!' }, { Flags: -1 }, { Index: 1.5 }].map((more) => txn(['set', 'k', more])),
    ]
    for (const body of malformed) expect((await a.call('PUT txn', body)).status).toBe(400)
    const Session = await a.session()
    for (const [verb, length] of [
      ['set', 129],
      ['lock', 64],
    ] as const) {
      const steps = Array.from({ length }, (_, at) => txn([verb, `k${at}`, { Session }])).flat()
      expect((await a.call('PUT txn', steps)).status).toBe(413)
    }
    await a.call('PUT kv/private')
    for (const verb of ['get', 'set', 'delete-tree', 'check-not-exists'])
      expect((await a.call('PUT txn', txn([verb, 'private']), secret)).text).toContain('Permission denied')
    expect(keysOf((await a.call('PUT txn', txn(['get-tree', '']), secret)).text)).toEqual([])
    expect(await a.text('GET kv/?keys')).toBe('["private"]')
  })
})
