import type { Replication } from '../../../packages/hearsay/src/features/sharded-map/protocol/replication.ts'
import type { OpenShardedMap } from '../../../packages/hearsay/src/features/sharded-map/sharded-map.ts'
import { KEYS, start } from './cluster.ts'

/**
 * Cuts a new member off while it takes shards over. Their former owners still have copies, but must not serve them, even
 * after a further join. Returns what went wrong, if anything.
 */
export async function interruptHandover(): Promise<string | undefined> {
  const { net, members, add, all } = await start(3, { backups: 0 }, 1, { latency: 5 })
  const [{ map }] = members
  await all((key) => map.set(key, key))
  const others = members.map(({ node }) => node)
  const newcomer = await add()
  const replication = (newcomer.map as OpenShardedMap<unknown>).holder.shards as Replication
  for (let ms = 0; replication.change.phase !== 'restoring'; ms++) {
    if (ms === 10_000) return 'the handover has not begun'
    await net.advance(1)
  }
  net.partition([newcomer.node], others)
  await net.advance(15_000)
  net.partition([newcomer.node], [...others, (await add(undefined, { join: others[0]?.address })).node])
  await net.advance(5000)
  const read = (key: string): Promise<unknown> => map.get(key, { timeoutMs: 1000 }).catch(() => null)
  const meanwhile = await all(read)
  if (!meanwhile.includes(null) || meanwhile.includes(undefined)) return 'the keys of the missing member did not wait'
  net.heal()
  await net.advance(60_000)
  return (await all(read)).every((value, i) => value === KEYS[i]) ? undefined : 'keys were lost'
}
