import { describe, expect, it } from 'vitest'
import { type MapCluster, start } from '../../../../../test/features/sharded-map/cluster.ts'
import { type AuthStorage, hearsayStorage } from '../../adapters/better-auth/index.ts'
import { hearsayDriver, type UnstorageDriver } from '../../adapters/unstorage/index.ts'
import { deleteMapKey, findMap } from './inspect.ts'

const sessionOf = (token: string): string => JSON.stringify({ session: { token }, user: { id: 'asha' } })
const AUTH_JS = { key: 'user:session:token', value: { sessionToken: 'token', userId: 'asha' } }

function adaptersOf({ members: [{ map }] }: MapCluster): { auth: AuthStorage; driver: UnstorageDriver } {
  return { auth: hearsayStorage(map), driver: hearsayDriver(map, { base: 'app' }) }
}

async function signIn(cluster: MapCluster): Promise<void> {
  const { auth, driver } = adaptersOf(cluster)
  await cluster.net.settle(auth.set('token', sessionOf('token'), 86_400))
  await cluster.net.settle(driver.setItem(AUTH_JS.key, JSON.stringify(AUTH_JS.value)))
}

async function signOut(cluster: MapCluster): Promise<void> {
  const { auth, driver } = adaptersOf(cluster)
  await cluster.net.settle(Promise.all([auth.delete('token'), driver.removeItem(AUTH_JS.key)]))
}

function sessionsIn(cluster: MapCluster): Promise<unknown[]> {
  const { auth, driver } = adaptersOf(cluster)
  return cluster.net.settle(Promise.all([auth.get('token'), driver.getItem(AUTH_JS.key)]))
}

async function backUp({ net, members: [{ map }] }: MapCluster): Promise<() => Uint8Array[]> {
  const chunks: Uint8Array[] = []
  await net.settle(map.backup((chunk) => chunks.push(chunk)))
  return () => chunks
}

describe('the sessions of Better Auth and Auth.js', () => {
  it.for(['the same map', 'a new map'])('stay signed out in %s, even if the sign-out is forgotten', async (where) => {
    const options = { maxBytes: 200_000 } // room for about 200 tombstones
    const source = await start(1, options)
    await signIn(source)
    const backup = await backUp(source)
    const target = where === 'a new map' ? await start(1, options) : source
    const { net, members, all } = target
    await net.advance(60_000)
    await net.settle(members[0].map.restore(backup))
    expect(await sessionsIn(target)).not.toContain(null)
    await signOut(target)
    const { auth } = adaptersOf(target)
    for (const round of [1, 2, 3])
      await all((id) => auth.set(round + id, sessionOf(round + id), 3600).then(() => auth.delete(round + id)))
    for (const mode of ['merge', 'overwrite'] as const)
      await expect(net.settle(members[0].map.restore(backup, { mode }))).rejects.toThrow('restored 0 keys')
    expect(await sessionsIn(target)).toEqual([null, null])
  })

  it('are ended by the sign-outs of a newer backup', async () => {
    const source = await start(1)
    await signIn(source)
    const older = await backUp(source)
    await signOut(source)
    const target = await start(1)
    for (const backup of [older, await backUp(source)]) await target.net.settle(target.members[0].map.restore(backup))
    expect(await sessionsIn(target)).toEqual([null, null])
  })

  it('are not renewed after an operator has deleted them', async () => {
    const cluster = await start(1)
    const { net, members } = cluster
    const [{ node }] = members
    await signIn(cluster)
    const ring = await net.settle(findMap(node, 'm'))
    for (const key of ['better-auth:token', `app:${AUTH_JS.key}`])
      expect(await net.settle(deleteMapKey(node, ring, key))).toBe(true)
    await signIn(cluster) // a request that had read the sessions writes them back
    expect(await sessionsIn(cluster)).toEqual([null, null])
  })

  it('keep their used codes and their revocations when a restore overwrites the other keys', async () => {
    const source = await start(1)
    const { net, members } = source
    const [{ map }] = members
    const { auth, driver } = adaptersOf(source)
    const code = { identifier: 'reset', token: 'secret' }
    const long = `verification:${'x'.repeat(2000)}`
    const own = { 'verification:asha': 'passed', 'user:token:asha': { scope: 'read' }, 'user:session:count': 1 }
    const backup = await net
      .settle(
        Promise.all([
          ...['verification:reset', long].map((key) => auth.set(key, JSON.stringify(code), 3600)),
          auth.set('active-sessions-asha', '[{"token":"old"}]', 3600),
          auth.set('revoked-sessions-before-asha', '1000', 3600),
          driver.setItemRaw('user:token:reset:secret', code),
          ...Object.entries(own).map(([key, value]) => map.set(key, value)),
        ]),
      )
      .then(() => backUp(source))
    await net.settle(map.clear())
    await net.settle(auth.set('active-sessions-asha', '[{"token":"new"}]', 3600))
    await net.settle(auth.set('revoked-sessions-before-asha', '2000', 3600))
    await net.settle(map.restore(backup, { mode: 'overwrite' }))
    expect(Object.fromEntries(await net.settle(Array.fromAsync(map.entries())))).toEqual({
      ...own,
      'better-auth:active-sessions-asha': '[{"token":"new"}]',
      'better-auth:revoked-sessions-before-asha': '2000',
    })
    const target = await start(1)
    expect(await target.net.settle(target.members[0].map.restore(backup))).toMatchObject({ restored: 8 })
  })
})
