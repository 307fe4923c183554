import { Replication } from '../../../packages/hearsay/src/features/sharded-map/protocol/replication.ts'
import { join } from '../../../packages/hearsay/src/features/sharded-map/protocol/rope.ts'
import { virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { wrap } from '../../features/sharded-map/instruments.ts'
import { mapPlugins } from '../../features/sharded-map/workload.ts'
import type { Attack } from './attacks.ts'

const KEYS = Array.from({ length: 20 }, (_, i) => `key-${i}`)

/**
 * An agent holds no keys, so the victims of replication are applications with a map. A member joins them, and
 * replaces its batch with the number `sequence` on every link. They must serve every key once that member is gone.
 * @returns The problems.
 */
export async function attackReplicas(attack: Attack, sequence: number, requireQuorum: boolean): Promise<string[]> {
  const net = virtualNetwork({ seed: sequence, plugins: mapPlugins(), checkInvariants: true })
  const problems: string[] = []
  const start = async (name: string) => {
    const node = await net.createNode({ name, join: 'a', partition: { expected: 2 } })
    const map = node.shardedMap('m', { requireQuorum })
    node.on('warning', ({ code, message }) => code === 'ERR_INTERNAL' && problems.push(message))
    return { node, write: () => Promise.all(KEYS.map((key) => map.set(key, net.now))) }
  }
  const honest = new Map<Replication, number>()
  let hits = 0
  const restore = wrap(Replication.prototype, 'onBatch', (self, onBatch, peer, batch) => {
    if (net.nodes.length === 2) honest.set(self, peer)
    const records = join(batch.records)
    const isHostile = (honest.get(self) ?? peer) !== peer && batch.header.sequence === sequence && records.length > 0
    hits += Number(isHostile)
    onBatch(peer, isHostile ? { ...batch, records: attack.answer(records, records) as Uint8Array } : batch)
  })
  try {
    const victims = [await start('a'), await start('b')]
    const writeAll = (): Promise<unknown> => Promise.all(victims.map(({ write }) => write()))
    await net.settle(writeAll())
    const mallory = await start('mallory')
    for (let second = 0; second < 8; second++) {
      writeAll().catch(() => {})
      await net.advance(1000)
    }
    net.crash(mallory.node)
    await net.advance(15_000)
    await net.settle(writeAll())
  } catch (error) {
    problems.push(String(error))
  } finally {
    restore()
  }
  return hits === 0 ? ['no batch was replaced'] : problems
}
