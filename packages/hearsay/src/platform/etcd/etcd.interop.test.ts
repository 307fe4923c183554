import { fileURLToPath } from 'node:url'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, describe, expect, it, type TestContext } from 'vitest'
import { CertificateAuthority } from '../../../../../test/support/certificates.ts'
import { ETCD_USER, EtcdCluster } from '../../../../../test/support/etcd-cluster.ts'
import { requirePeer } from '../../../../../test/support/skips.ts'
import { list, put, STRONG_STORE_CONTRACT, take, write } from '../../../../../test/support/strong-store-contract.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { type EtcdOptions, etcdStore } from '../../index.ts'
import { Gateway } from './gateway.ts'

const FAST = ['--heartbeat-interval=50', '--election-timeout=500']
const NEVER = new AbortController().signal

let shared: Promise<EtcdCluster> | undefined
afterAll(async () => (await shared)?.[Symbol.asyncDispose]())

function open(onTestFinished: TestContext['onTestFinished'], options: EtcdOptions) {
  const store = etcdStore(options)
  onTestFinished(() => store.close())
  return store
}

describe.concurrent('a strong store in etcd', () => {
  for (const [name, test] of Object.entries(STRONG_STORE_CONTRACT)) {
    it(name, async ({ skip, onTestFinished }) => {
      const { endpoints } = await (shared ??= EtcdCluster.start(requirePeer('etcd', { skip } as never), 1, FAST))
      const options = { endpoints: ['http://127.0.0.1:1', ...endpoints], prefix: `${name}/` }
      const a = open(onTestFinished, options)
      const b = open(onTestFinished, options)
      await test({ a, b, now: () => performance.now(), sleep })
    })
  }

  it('leaves a frozen member, resumes its watch, and never repeats a write', async ({ skip, onTestFinished }) => {
    await using cluster = await EtcdCluster.start(requirePeer('etcd', { skip } as never), 3, FAST)
    const [store, watcher] = [0, 1].map(() => open(onTestFinished, { endpoints: cluster.endpoints })) as [Store, Store]
    const afterRevision = await write(store, put('start'))
    const watch = watcher.watch({ prefix: '' }, { afterRevision })
    await write(store, put('before'))
    expect(await take(watch, 1)).toEqual(['before='])
    const next = take(watch, 1)
    await cluster.members[0]?.process.pause()
    await expect(store.transact({ operations: [put('unknown')] }, { timeoutMs: 3000 })).rejects.toMatchObject({
      code: 'ERR_OUTCOME_UNKNOWN',
    })
    expect(await list(store, 'unknown')).toEqual([])
    await write(store, put('after'))
    expect(await next).toEqual(['after='])

    await Promise.all(cluster.members.slice(0, 2).map(({ process }) => process.kill()))
    const last = open(onTestFinished, { endpoints: cluster.endpoints.slice(2) })
    await waitUntil('there is no leader', async () => (await last.status()).leader === undefined)
    await waitUntil('a write is refused', () =>
      last.transact({ operations: [put('refused')] }, { timeoutMs: 300 }).then(
        () => false,
        ({ code, message }) => code === 'ERR_UNAVAILABLE' && /no leader/.test(message),
      ),
    )
    const staleCheck = last.transact({ guards: [{ key: 'x', modRevision: 0 }], operations: [] }, { timeoutMs: 300 })
    await expect(staleCheck).rejects.toMatchObject({ code: 'ERR_UNAVAILABLE' })
  })

  it('reports a compaction instead of skipping changes', async ({ skip, onTestFinished }) => {
    await using cluster = await EtcdCluster.start(requirePeer('etcd', { skip } as never), 1, FAST)
    const store = open(onTestFinished, { endpoints: cluster.endpoints, prefix: '' })
    const afterRevision = await write(store, put('key'))
    const revision = await write(store, { type: 'delete', key: 'key' })
    const body = JSON.stringify({ revision, physical: true })
    await (await fetch(`${cluster.endpoints[0]}/v3/kv/compaction`, { method: 'POST', body })).text()
    await write(store, put('later'))
    await expect(store.watch({ prefix: '' }, { afterRevision }).next()).rejects.toMatchObject({ code: 'ERR_COMPACTED' })
    expect(await take(store.watch({ prefix: '' }, { afterRevision: revision }), 1)).toEqual(['later='])
  })

  // regression: older-etcd-stalls-above-4-mib
  it("reads and watches more than its gateway's 4 MiB", async ({ skip, onTestFinished }) => {
    await using cluster = await EtcdCluster.start(requirePeer('etcd', { skip } as never), 1, FAST)
    const store = open(onTestFinished, { endpoints: cluster.endpoints })
    const keys = Array.from({ length: 12 }, (_, at) => `large/${at + 10}`)
    const afterRevision = await write(store, put('small'))
    for (const key of keys) await write(store, put(key, 'v'.repeat(500_000)))
    const operations = [
      { type: 'get', prefix: 'large/' },
      { type: 'get', prefix: 'large/', after: 'large/10', limit: 10 },
      { type: 'get', key: 'small' },
      { type: 'get', key: 'missing' },
    ] as const
    const { results, revision } = await store.transact({ operations }, { timeoutMs: 60_000 })
    expect(results.map((entries) => entries.map(({ key }) => key))).toEqual([keys, keys.slice(1, 11), ['small'], []])
    expect(revision).toBe(afterRevision + keys.length)
    const seen: string[] = []
    for await (const changes of store.watch({ prefix: 'large/' }, { afterRevision }))
      if (seen.push(...changes.map(({ key }) => key)) >= keys.length) break
    expect(seen).toEqual(keys)
  })

  it('uses a client certificate', async ({ skip, onTestFinished }) => {
    using authority = await CertificateAuthority.create(requirePeer('openssl', { skip } as never))
    const tls = await authority.issue('etcd')
    const flags = [`--cert-file=${tls.cert}`, `--key-file=${tls.key}`, `--trusted-ca-file=${tls.ca}`]
    const program = requirePeer('etcd', { skip } as never)
    await using cluster = await EtcdCluster.start(program, 1, [...FAST, ...flags, '--client-cert-auth'])
    const { endpoints } = cluster
    await write(open(onTestFinished, { endpoints, tls }), put('key'))
    const read = (options: Partial<EtcdOptions>) =>
      open(onTestFinished, { endpoints, ...options }).read({ key: 'key' }, { timeoutMs: 1000 })
    await Promise.all([
      expect(read({ tls: { cert: tls.cert, key: tls.key } })).rejects.toMatchObject({ code: 'ERR_UNAVAILABLE' }),
      expect(read({ tls: { ca: tls.ca } })).rejects.toMatchObject({ code: 'ERR_UNAVAILABLE' }),
    ])
  })

  it('logs in as a user of one prefix, and again when its token is revoked', async ({ skip, onTestFinished }) => {
    const program = requirePeer('etcd', { skip } as never)
    await using cluster = await EtcdCluster.start(program, 1, [...FAST, '--bcrypt-cost=4'])
    const url = new URL(cluster.endpoints[0] ?? '')
    const root = { name: 'root', password: 'root' }
    const app = { name: 'app', password: 'secret' }
    const admin = new Gateway(url, undefined, undefined)
    for (const user of [root, app]) {
      await admin.call('auth/user/add', user, NEVER)
      await admin.call('auth/role/add', { name: user.name }, NEVER)
      await admin.call('auth/user/grant', { user: user.name, role: user.name }, NEVER)
    }
    const perm = { permType: 'READWRITE', key: btoa('hearsay/'), range_end: btoa('hearsay0') }
    await admin.call('auth/role/grant', { name: 'app', perm }, NEVER)
    await admin.call('auth/enable', {}, NEVER)
    const options = { endpoints: cluster.endpoints, user: 'app', password: 'secret' }
    const store = open(onTestFinished, options)
    const { id } = await store.grantLease(10_000)
    const afterRevision = await write(store, put('first', '', id))
    await new Gateway(url, undefined, root).call('auth/user/changepw', app, NEVER)
    await write(store, put('second'))
    expect(await take(store.watch({ prefix: '' }, { afterRevision }), 1)).toEqual(['second='])
    expect([await store.renewLease(id), (await store.status()).leader]).toEqual([true, cluster.members[0]?.peer])
    const attempt = (changed: Partial<EtcdOptions>) =>
      open(onTestFinished, { ...options, ...changed }).transact({ operations: [put('key')] }, { timeoutMs: 1000 })
    await Promise.all([
      expect(attempt({ password: 'wrong' })).rejects.toThrow(/unavailable.*authentication failed/),
      expect(attempt({ prefix: 'other/' })).rejects.toThrow(/unavailable.*permission denied/),
    ])
  })
})

describe('an etcd that requires a login', () => {
  async function start({ skip, onTestFinished }: TestContext, size: number, ...flags: string[]) {
    const program = requirePeer('etcd', { skip } as never)
    const cluster = await EtcdCluster.start(program, size, [...FAST, '--bcrypt-cost=4', ...flags])
    onTestFinished(() => cluster[Symbol.asyncDispose]())
    const connect = (options: Partial<EtcdOptions> = {}) =>
      open(onTestFinished, { endpoints: cluster.endpoints, ...ETCD_USER, ...options })
    const logins = async (): Promise<number> => {
      const metrics = await (await fetch(`${cluster.endpoints[0]}/metrics`)).text()
      return Number(/started_total.grpc_method="Authenticate".* (\d+)/.exec(metrics)?.[1])
    }
    return { cluster, connect, logins }
  }

  it('checks the password once for concurrent calls, also after the token has ended', async (context) => {
    const { cluster, connect, logins } = await start(context, 1)
    const asRoot = await cluster.requireLogin('hearsay')
    const store = connect()
    for (let round = 0; round < 2; round++) {
      const before = await logins()
      await Promise.all(Array.from({ length: 50 }, () => store.read({ key: 'key' }, { timeoutMs: 30_000 })))
      expect((await logins()) - before).toBe(1)
      await asRoot('auth/user/changepw', { name: ETCD_USER.user, password: ETCD_USER.password })
    }
  })

  for (const mistake of [{ password: 'wrong' }, { prefix: 'other/' }])
    it(`is not flooded with logins by ${JSON.stringify(mistake)}`, async (context) => {
      const { cluster, connect, logins } = await start(context, 1)
      await cluster.requireLogin('hearsay')
      const store = connect(mistake)
      const startedAt = performance.now()
      await Promise.allSettled(Array.from({ length: 10 }, () => store.read({ key: 'key' }, { timeoutMs: 1500 })))
      expect(await logins()).toBeLessThan(2 + (performance.now() - startedAt) / 1000)
    })

  it('stays usable with a JWT after an unrelated role is added', async (context) => {
    const { cluster, connect } = await start(
      context,
      1,
      `--auth-token=jwt,sign-method=HS256,priv-key=${fileURLToPath(import.meta.url)}`,
    )
    const asRoot = await cluster.requireLogin('hearsay')
    const store = connect()
    await write(store, put('first'))
    await asRoot('auth/role/add', { name: 'unrelated' })
    await write(store, put('second'))
    await asRoot('auth/role/add', { name: 'another' })
    expect(await list(store, '')).toHaveLength(2)
  })

  it('stays usable while authentication is turned on and off', async (context) => {
    const { cluster, connect } = await start(context, 1)
    const store = connect()
    const watch = store.watch({ prefix: '' }, { afterRevision: await write(store, put('before')) })
    const changes = take(watch, 2)
    const asRoot = await cluster.requireLogin('hearsay')
    await write(store, put('on'))
    await asRoot('auth/disable', {})
    await write(store, put('off'))
    expect(await changes).toEqual(['on=', 'off='])
  })

  it('serves nothing stale from a leader that is partitioned from the other members', async (context) => {
    const { cluster, connect } = await start(context, 3)
    await cluster.requireLogin('hearsay')
    const { leader } = await connect().status()
    const isolated = cluster.members.find(({ peer }) => peer === leader) ?? expect.unreachable()
    const others = cluster.endpoints.filter((url) => url !== isolated.url)
    const stuck = connect({ endpoints: [isolated.url] })
    const majority = connect({ endpoints: others })
    const roaming = () => connect({ endpoints: [isolated.url, ...others] })
    const brief = { timeoutMs: 1000 }
    const patient = { timeoutMs: 30_000 }
    const { id } = await stuck.grantLease(60_000)
    const watch = roaming().watch({ prefix: 'key' }, { afterRevision: await write(stuck, put('start')) })
    await write(stuck, put('key', 'old'))
    await take(watch, 1)
    const next = take(watch, 1)
    cluster.isolate(isolated)
    const newcomer = roaming().transact({ operations: [put('newcomer')] }, patient)
    const calls = await Promise.allSettled([
      stuck.read({ key: 'key' }, brief),
      stuck.renewLease(id, brief),
      stuck.transact({ operations: [put('lost')] }, brief),
      newcomer,
    ])
    expect(calls.slice(0, 3).map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected'])
    await newcomer
    await majority.read({ key: 'key' }, patient)
    await write(majority, put('key', 'new'))
    expect(await next).toEqual(['key=new'])
    expect((await roaming().status(patient)).leader).toBe((await majority.status()).leader)
    await waitUntil(
      'it reports no leader',
      async () => (await connect({ endpoints: [isolated.url] }).status()).leader === undefined,
    )
    cluster.heal()
    const { entries } = await stuck.read({ prefix: '' }, patient)
    expect(entries.map(({ key }) => key)).toEqual(['key', 'newcomer', 'start'])
  })
})

type Store = ReturnType<typeof etcdStore>
