import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, describe, expect, it, type TestContext } from 'vitest'
import { CertificateAuthority } from '../../../../../test/support/certificates.ts'
import { EtcdCluster } from '../../../../../test/support/etcd-cluster.ts'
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
      const [a, b] = [open(onTestFinished, options), open(onTestFinished, options)]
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
    const [root, app] = [
      { name: 'root', password: 'root' },
      { name: 'app', password: 'secret' },
    ]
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

type Store = ReturnType<typeof etcdStore>
