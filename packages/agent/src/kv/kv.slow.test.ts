import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { KvAgent } from '../../../../test/support/kv-agents.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { ChangeIndex } from './change-index.ts'

const STRONG = { strongStore: { embedded: 'a' } }

describe.each([
  ['gossip', {}],
  ['a strong store', STRONG],
])('/v1/kv on %s', (_, options) => {
  it('stores bytes and 64-bit flags, and lists and deletes trees', async () => {
    const a = await KvAgent.start('a', options)
    expect([await a.text('GET kv/?keys'), (await a.call('GET kv/x')).status]).toEqual(['[]', 404])
    for (const key of ['x/1', 'x/2/a', 'x%2F2%2Fb', 'y']) expect(await a.text(`PUT kv/${key}`, key)).toBe('true')
    await a.call('PUT kv/z?flags=18446744073709551615')
    expect(await a.text('GET kv/z')).toContain('"Flags":18446744073709551615,"Value":null')
    expect(await a.text('GET kv/z?recurse&pretty')).toContain('"Flags": 18446744073709551615,')
    const raw = await a.call('GET kv/x/1?raw')
    expect([raw.text, raw.headers.get('content-security-policy')]).toEqual(['x/1', 'sandbox'])
    expect(await a.text('GET kv/x/?keys&separator=/')).toBe('["x/1","x/2/"]')
    expect(JSON.parse(await a.text('GET kv/x/2?recurse'))).toMatchObject([{ Key: 'x/2/a' }, { Key: 'x/2/b' }])
    const before = await a.pair('y')
    await a.call('PUT kv/y', 'again')
    const after = await a.pair('y')
    expect(after?.CreateIndex).toBe(before?.CreateIndex)
    expect(after?.ModifyIndex).toBeGreaterThan(before?.ModifyIndex ?? Infinity)
    for (const request of ['DELETE kv/x?recurse', 'DELETE kv/z', 'DELETE kv/none?recurse'])
      expect(await a.text(request)).toBe('true')
    expect(await a.text('GET kv/?keys')).toBe('["y"]')
  })

  it('rejects bad requests without writing', async () => {
    const a = await KvAgent.start('a', options)
    const paths = ['', 'k?cas=', 'k?flags=-1', 'k?flags=18446744073709551616', 'k?cas=1&acquire=x', '%2Fk', 'k%00']
    for (const path of [...paths, 'k'.repeat(4001)]) expect((await a.call(`PUT kv/${path}`)).status, path).toBe(400)
    expect((await a.call('PUT kv/k', 'x'.repeat(524_289))).status).toBe(413)
    expect((await a.call('DELETE kv/')).status).toBe(400)
    expect(await a.text('GET kv/?keys')).toBe('[]')
    expect(await a.text(`PUT kv/${'k'.repeat(4000)}`, 'x'.repeat(524_288))).toBe('true')
  })

  // regression: long-kv-key-from-vault-is-refused
  it('stores, lists, watches and deletes keys as long as those of Vault, and keeps them on disk', async () => {
    const dataDir = await mkdtemp(join(tmpdir(), 'hearsay-kv-'))
    onTestFinished(() => rm(dataDir, { recursive: true, force: true }))
    const folder = `${'é😀'.repeat(70)}/`
    const keys = ['a', 'b', 'c', 'd', 'e', 'f'].map((name, at) => folder + name.repeat([579, 1, 3579][at % 3] ?? 0))
    const first = await KvAgent.start('a', { ...options, dataDir })
    for (const key of ['a', ...keys, '😀']) expect(await first.text(`PUT kv/${key}`, key)).toBe('true')
    await first.agent.close()
    const a = await KvAgent.start('a', { ...options, dataDir })
    for (const key of keys) expect(await a.text(`GET kv/${key}?raw`)).toBe(key)
    expect(JSON.parse(await a.text('GET kv/?keys'))).toEqual(['a', ...keys, '😀'])
    const tree = `${folder}${'c'.repeat(1000)}`
    const last = keys[5] ?? ''
    expect(JSON.parse(await a.text(`GET kv/${tree}?recurse`))).toMatchObject([{ Key: keys[2] }])
    const paths = [`GET kv/${tree}?keys&`, `GET kv/${last}?`]
    const indexes = await Promise.all(paths.map(async (path) => (await a.call(path)).index))
    const blocked = paths.map((path, at) => a.call(`${path}index=${indexes[at]}`))
    for (const path of [last, `${tree}?recurse`]) await a.call(`DELETE kv/${path}`)
    await Promise.all(blocked)
    expect(JSON.parse(await a.text(`GET kv/${folder}?keys`))).toEqual([0, 1, 3, 4].map((at) => keys[at]))
  })

  it('wakes blocking queries on another agent for deletions, but not for unrelated writes', async () => {
    const a = await KvAgent.start('a', options)
    const b = await KvAgent.start('b', options, a)
    for (const key of ['p/old', 'p/new']) await a.call(`PUT kv/${key}`, 'v')
    await waitUntil('b has the keys', async () => (await b.text('GET kv/p/?keys')) === '["p/new","p/old"]')
    const paths = ['p/old?', 'p/?recurse&', 'p/?keys&', 'missing?']
    const indexes = await Promise.all(paths.map(async (path) => (await b.call(`GET kv/${path}`)).index))
    const blocked = paths.map((path, at) => b.call(`GET kv/${path}index=${indexes[at]}`))
    for (const request of ['PUT kv/other', 'PUT kv/p', 'DELETE kv/other']) await a.call(request, 'v')
    const idle = await Promise.all(paths.map((path, at) => b.call(`GET kv/${path}index=${indexes[at]}&wait=100ms`)))
    expect(idle.map(({ index }) => index)).toEqual(indexes)
    await a.call('DELETE kv/p/old')
    await a.call('PUT kv/missing')
    const woken = await Promise.all(blocked)
    expect(woken.map(({ status, text }) => [status, text.includes('p/old')])).toEqual(
      [404, 200, 200, 200].map((status) => [status, false]),
    )
    for (const [at, { index }] of woken.entries()) expect(index).toBeGreaterThan(indexes[at] ?? Infinity)
    expect((await b.call('GET kv/p/new?index=9000000000000000')).status).toBe(200) // an index from elsewhere
  })

  it('applies the rules of a token', async () => {
    const secret = 's'.repeat(22)
    const a = await KvAgent.start('a', { ...options, acl: { tokens: { app: { secret, rules: ['kv:app/:write'] } } } })
    await a.call('PUT kv/private', 'v')
    expect((await a.call('PUT kv/app/x', 'v', secret)).status).toBe(200)
    for (const request of ['GET kv/private', 'PUT kv/private', 'DELETE kv/app?recurse', 'PUT session/create'])
      expect((await a.call(request, undefined, secret)).status, request).toBe(403)
    const { text, headers } = await a.call('GET kv/?keys', undefined, secret)
    expect([text.trim(), headers.get('x-consul-results-filtered-by-acls')]).toEqual(['["app/x"]', 'true'])
    for (const token of [undefined, secret, undefined]) {
      const tree = await a.call('GET kv/?recurse', undefined, token) // a body is never shared with a lesser token
      expect(tree.text.includes('"private"')).toBe(token === undefined)
    }
    for (const request of ['GET kv/?keys', 'GET session/list'])
      expect((await a.call(request, undefined, '')).status, request).toBe(403)
  })
})

describe('/v1/kv without a strong store', () => {
  it('refuses what needs one, and says what to set', async () => {
    const a = await KvAgent.start('a')
    const writes = ['kv/k?cas=0', 'kv/k?acquire=x', 'kv/k?release=x', 'session/create'].map((path) => `PUT ${path}`)
    const refusal = { status: 500, text: expect.stringContaining('--strong-store') as string }
    for (const request of [...writes, 'DELETE kv/k?cas=1', 'GET kv/k?consistent', 'GET session/list'])
      expect(await a.call(request), request).toMatchObject(refusal)
    expect(await a.call('PUT txn', [])).toMatchObject(refusal)
    expect(a.agent.node.stores()).toEqual([])
  })

  it('keeps keys when every agent is replaced, although no client asks the new ones', async () => {
    let agent = await KvAgent.start('m')
    await agent.call('PUT kv/k?flags=7', 'kept')
    for (const name of ['z', 'a']) {
      const next = await KvAgent.start(name, {}, agent)
      expect(await agent.agent.leave()).toEqual({ unconfirmed: [] })
      agent = next
    }
    expect(await agent.text('GET kv/k?raw')).toBe('kept')
  })

  it('gives every agent a replica, past members that are not agents', async () => {
    const { createNode } = await import('hearsay')
    const a = await KvAgent.start('a')
    for (const name of ['b', 'z']) {
      const node = await createNode({ name, bind: '127.0.0.1:0', join: a.agent.node.address })
      onTestFinished(() => node.close())
    }
    const others = await Promise.all(['c', 'd', 'e'].map((name) => KvAgent.start(name, {}, a)))
    await a.call('PUT kv/k', 'v')
    await waitUntil('all have the key', () => others.every(({ agent }) => agent.node.stores()[0]?.size === 1))
  })

  it('keeps keys on disk, with an index that does not decrease', async () => {
    const dataDir = await mkdtemp(join(tmpdir(), 'hearsay-kv-'))
    onTestFinished(() => rm(dataDir, { recursive: true, force: true }))
    const first = await KvAgent.start('a', { dataDir })
    await first.call('PUT kv/k', 'v')
    const { index } = await first.call('GET kv/k')
    await first.agent.close()
    const after = await (await KvAgent.start('a', { dataDir })).call('GET kv/k?raw')
    expect([after.text, after.index >= index]).toEqual(['v', true])
  })

  it('does not report keys as missing before its first sync', async () => {
    const a = await KvAgent.start('a', { join: '127.0.0.1:1' })
    const timeout = AbortSignal.timeout.bind(AbortSignal)
    const spy = vi.spyOn(AbortSignal, 'timeout').mockImplementation(() => timeout(20))
    onTestFinished(() => spy.mockRestore())
    for (const request of ['GET kv/k', 'GET kv/?keys', 'DELETE kv/?recurse'])
      expect(await a.call(request)).toMatchObject({
        status: 503,
        text: expect.stringContaining('not joined') as string,
      })
  })

  it('does not report the keys of other stores as missing either', async () => {
    const a = await KvAgent.start('a', { join: '127.0.0.1:1', stores: { flags: {} } })
    const headers = { authorization: `Bearer ${a.agent.token}` }
    const get = (path: string) => fetch(`http://${a.agent.httpAddress}/v1/hearsay/${path}`, { headers })
    for (const response of await Promise.all(['store?key=k', 'store/entries'].map(get)))
      expect([response.status, await response.text()]).toEqual([504, expect.stringContaining('not joined')])
  })
})

describe('agents with different stores', () => {
  it.each([
    ['has no strong store', {}],
    ['has another strong store', { strongStore: { embedded: 'b' } }],
  ])('both warn if one %s, until it is gone', async (difference, options) => {
    const a = await KvAgent.start('a', STRONG)
    const b = await KvAgent.start('b', options, a)
    const splits = ({ agent }: KvAgent): string[] =>
      agent.node.findings().flatMap(({ code, message }) => (code === 'ERR_KV_SPLIT' ? message : []))
    await waitUntil('both have noticed', () => splits(a).length + splits(b).length === 2)
    expect(splits(a)[0]).toContain(`b ${difference}`)
    expect(a.agent.status().warnings.map(({ code }) => code)).toContain('ERR_KV_SPLIT')
    const lock = `PUT kv/lock?acquire=${await a.session()}`
    expect((await a.call(lock)).status).toBe('strongStore' in options ? 503 : 200) // only a strong store grants locks
    await b.agent.leave()
    await waitUntil('the finding is gone', () => splits(a).length === 0)
    expect(await a.text(lock)).toBe('true')
  })

  it('notice the split through a quarantine, and ignore a late request of an agent that has left', async () => {
    const a = await KvAgent.start('a', STRONG)
    const lock = `PUT kv/lock?acquire=${await a.session()}`
    const first = await KvAgent.start('d', STRONG, a)
    a.agent.node.reputation.quarantine('d')
    await first.agent.leave()
    const d = await KvAgent.start('d', { strongStore: { embedded: 'd' } }, a)
    const isSplit = (): boolean => a.agent.node.findings().some(({ code }) => code === 'ERR_KV_SPLIT')
    await waitUntil('a has noticed', isSplit)
    const store = a.agent.strongStore as NonNullable<typeof a.agent.strongStore>
    const read = store.read.bind(store)
    const hasLeft = waitUntil('d has left', () => a.agent.node.member('d')?.status === 'left')
    const slow = vi.spyOn(store, 'read').mockImplementation((...args) => hasLeft.then(() => read(...args)))
    void d.agent.node.request('a', 'hearsay.agent.kv', 'another store').catch(() => {})
    await waitUntil('a is reading its id', () => slow.mock.calls.length > 0)
    await Promise.all([d.agent.leave(), hasLeft])
    slow.mockRestore()
    await a.call('GET kv/lock')
    expect(await a.text(lock)).toBe('true')
  })

  it('grant no lock, even if both their neighbors have their own store', async () => {
    const a = await KvAgent.start('a', STRONG)
    const b = await KvAgent.start('b', STRONG, a)
    await KvAgent.start('c', STRONG, a)
    const lock = `PUT kv/lock?acquire=${await b.session()}`
    const d = await KvAgent.start('d', { strongStore: { embedded: 'd' } }, a)
    await waitUntil('b has noticed', () => b.agent.node.findings().some(({ code }) => code === 'ERR_KV_SPLIT'))
    expect((await b.call(lock)).status).toBe(503)
    d.agent.node.setTags({ changed: 'yes' })
    await waitUntil('b has the tag', () => b.agent.node.member('d')?.tags['changed'] === 'yes')
    expect((await b.call(lock)).status).toBe(503)
  })
})

describe('ChangeIndex', () => {
  it('never lowers the index of a range when it forgets old changes', () => {
    const changes = new ChangeIndex()
    changes.record('first', 5)
    for (let index = 6; index < 20_000; index++) changes.record(`k${index}`, index)
    expect(Math.min(changes.indexOf({ key: 'first' }), changes.indexOf({ prefix: 'f' }))).toBeGreaterThan(5)
  })
})

describe('?consistent without a strong store', () => {
  // regression: traefik-kv-provider-gets-500
  it('is answered from gossip only with kvIgnoreConsistent, and is then marked as stale', async () => {
    const read = 'GET kv/traefik?consistent=&recurse='
    const refused = await (await KvAgent.start('b')).call(read)
    expect(refused).toMatchObject({ status: 500, text: expect.stringContaining('--kv-ignore-consistent') })
    for (const [options, consistency] of [
      [{}, 'stale'],
      [STRONG, 'consistent'],
    ] as const) {
      const a = await KvAgent.start('a', { kvIgnoreConsistent: true, ...options })
      await a.call('PUT kv/traefik/rule', 'x')
      const { text, headers } = await a.call(read)
      expect(JSON.parse(text)).toMatchObject([{ Key: 'traefik/rule' }])
      expect(headers.get('x-consul-effective-consistency')).toBe(consistency)
      expect((await a.call('PUT kv/lock?cas=0')).status).toBe(consistency === 'stale' ? 500 : 200)
    }
  })
})
