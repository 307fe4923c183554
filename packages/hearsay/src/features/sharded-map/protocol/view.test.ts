import { expect, it } from 'vitest'
import { candidate } from '../../../core/placement.ts'
import { View } from './view.ts'

const SHARDS = Array.from({ length: 256 }, (_, shard) => shard)

it.each([
  ['aabb', 0],
  ['aabb', 1],
  ['aaab', 2],
  ['aaa', 1],
  ['abcc', 1],
])('knows which members may be all holders of a shard, on the hosts %s with %i backups', (hosts, backups) => {
  const place = { group: '', cluster: 0, machine: 0, hasDisk: false, backups }
  const members = hosts.split('').map((host, id) => ({ ...candidate(`n${id}`), ...place, host, id, instance: id }))
  const view = new View({ number: 1, digest: 0 }, members)
  for (let mask = 0; mask < 1 << members.length; mask++) {
    const ids = new Set(members.flatMap(({ id }) => (mask & (1 << id) ? id : [])))
    expect(view.mayBeOnlyOn(ids), [...ids].join()).toBe(SHARDS.some((shard) => view.isOnlyOn(shard, ids)))
  }
})

it('puts a backup on another loopback address, as in a rehearsal of two servers on one computer', () => {
  const place = { group: '', cluster: 0, machine: 0, hasDisk: true, backups: 1 }
  const hosts = ['127.0.0.2', '127.0.0.2', '127.0.0.3', '127.0.0.3']
  const members = hosts.map((host, id) => ({ ...candidate(`n${id}`), ...place, host, id, instance: id }))
  const view = new View({ number: 1, digest: 0 }, members)
  expect(SHARDS.filter((shard) => new Set(view.holdersOf(shard).map(({ host }) => host)).size < 2)).toEqual([])
})
