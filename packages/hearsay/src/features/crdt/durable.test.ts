import type { NodeWarning } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { createJoinedCluster } from '../../../../../test/support/virtual-cluster.ts'
import { YjsDocument } from '../../adapters/yjs/index.ts'
import { crc32 } from '../../codec/index.ts'
import type { StorageWrite } from '../../core/record-storage.ts'
import { BoundedCounter } from './protocol/types/bounded-counter.ts'
import type { Crdt, CrdtState } from './protocol/types/crdt.ts'
import { Flag } from './protocol/types/flag.ts'
import { GCounter } from './protocol/types/g-counter.ts'
import { LwwMap } from './protocol/types/lww-map.ts'
import { LwwRegister } from './protocol/types/lww-register.ts'
import { MvRegister } from './protocol/types/mv-register.ts'
import { OrMap } from './protocol/types/or-map.ts'
import { OrSet } from './protocol/types/or-set.ts'
import { PnCounter } from './protocol/types/pn-counter.ts'
import { Stock } from './protocol/types/stock.ts'
import { type DataNetwork, dataNetwork, type DataNode } from '../../../../../test/support/data-node.ts'

type Pair = [DataNode, DataNode]
type Rows = (readonly [key: string, bytes: Uint8Array])[]

const DURABLE = { durable: '/data/x' }

/** Returns a test that updates a value on one node, cuts the power of both nodes, and reads the value on the other. */
function survives<S extends CrdtState<S>, Api>(
  type: Crdt<S, Api>,
  update: (value: Api) => unknown,
  read: (value: Api) => unknown,
): readonly [string, () => Promise<void>] {
  const test = async (): Promise<void> => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const [own, other] = await net.settle(Promise.all([a.crdt('x', type, DURABLE), b.crdt('x', type, DURABLE)]))
    const empty = read(own.value)
    update(own.value)
    const expected = read(own.value)
    expect(expected).not.toEqual(empty)
    await net.settle(own.flush())
    await net.settle(other.ready())
    await net.settle(other.flush())
    for (const node of [a, b]) net.cutPower(node)
    for (const node of [b, a]) {
      const restarted = await net.restart(node)
      expect(read((await net.settle(restarted.crdt('x', type, DURABLE))).value)).toEqual(expected)
    }
  }
  return [type.kind, test]
}

/** Applies a change to a folder that is not in use, and returns its rows. */
async function edit(
  net: DataNetwork,
  node: DataNode,
  change: (rows: Rows) => StorageWrite[] = () => [],
): Promise<Rows> {
  const storage = await net
    .disk(node)
    .mount()
    .openStorage(DURABLE.durable, () => {})
  await new Promise<void>((resolve) => storage.write(change([...storage.entries('')]), resolve))
  const rows = [...storage.entries('')]
  await storage.close?.()
  return rows
}

/** Replaces the first byte of a row, and keeps its checksum valid. */
function withFirstByte(row: Uint8Array, byte: number): Uint8Array {
  const changed = row.with(0, byte)
  new DataView(changed.buffer).setUint32(row.length - 4, crc32(changed.subarray(0, -4)))
  return changed
}

describe('a durable CRDT', () => {
  it.each([
    survives(
      GCounter,
      (counter) => counter.add(3),
      ({ value }) => value,
    ),
    survives(
      PnCounter,
      (counter) => counter.add(-3),
      ({ value }) => value,
    ),
    survives(
      BoundedCounter,
      (counter) => counter.add(3),
      ({ value }) => value,
    ),
    survives(
      Stock,
      (stock) => stock.add(3),
      ({ value }) => value,
    ),
    survives(
      Flag,
      (flag) => flag.enable(),
      ({ value }) => value,
    ),
    survives(
      LwwRegister,
      (register) => register.set('v'),
      ({ value }) => value,
    ),
    survives(
      MvRegister,
      (register) => register.set('v'),
      (register) => register.values,
    ),
    survives(
      LwwMap,
      (map) => map.set('k', Uint8Array.of(1)),
      (map) => [...map.entries()],
    ),
    survives(
      OrSet,
      (set) => set.add('v'),
      (set) => set.values(),
    ),
    survives(
      OrMap,
      (map) => map.at('k', PnCounter).add(1),
      (map) => map.keys(),
    ),
    survives(
      YjsDocument,
      ({ doc }) => doc.getText('t').insert(0, 'v'),
      ({ doc }) => doc.getText('t').toJSON(),
    ),
  ])('of type %s survives a power cut of all nodes', (_, test) => test())

  it('compacts its log, and keeps deletions', async () => {
    const net = dataNetwork()
    const node = await net.createNode()
    const map = await net.settle(node.crdt('x', LwwMap, DURABLE))
    for (let i = 0; i < 2000; i++) {
      map.value.set(`${i % 10}`, `${i}`.padEnd(500))
      await map.flush()
    }
    map.value.delete('0')
    expect(await net.settle(map.close())).toMatchObject({ unconfirmed: [{ reason: 'no-peer', isOnDisk: true }] })
    expect((await edit(net, node)).length).toBeLessThan(150)
    const reopened = await net.settle(node.crdt('x', LwwMap, DURABLE))
    expect(new Map(reopened.value.entries())).toEqual(new Map(map.value.entries()))
  })

  it('neither reuses update numbers nor spends rights twice after an old copy has been restored', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const open = (node: DataNode) =>
      net.settle(
        Promise.all([
          node.crdt('set', OrSet, { durable: '/set' }),
          node.crdt('seats', BoundedCounter, { durable: '/seats' }),
        ]),
      )
    const [set, seats] = await open(a)
    const [peerSet, peerSeats] = await open(b)
    set.value.add('before')
    seats.value.add(10)
    await net.settle(Promise.all([set.flush(), seats.flush()]))
    await net.until(() => peerSeats.value.value === 10)
    const backup = net.disk(a).clone()
    set.value.add('after')
    expect(seats.value.take(10).granted).toBe(true)
    await net.until(() => peerSet.value.has('after') && peerSeats.value.value === 0)
    net.crash(a)
    const restored = await net.createNode({ name: 'restored', disk: backup })
    const [oldSet, oldSeats] = await open(restored)
    expect([oldSet.value.values(), oldSeats.value.value, oldSeats.value.take(1).granted]).toEqual([
      ['before'],
      10,
      false,
    ])
    oldSet.value.add('restored')
    await net.settle(restored.join(b.address))
    await net.until(
      () => [oldSet, peerSet].every(({ value }) => value.values().length === 3) && oldSeats.value.value === 0,
    )
  })

  it('confirms a handover only when the state is on its disk', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const kept = await net.settle(b.crdt('x', GCounter, DURABLE))
    const warnings: NodeWarning[] = []
    b.on('warning', (warning) => warnings.push(warning))
    const free = net.disk(b).fill()
    a.crdt('x', GCounter).value.add(1)
    expect(await net.settle(a.leave())).toMatchObject({ unconfirmed: [{ name: 'x', isOnDisk: false }] })
    expect(kept.value.value).toBe(1)

    const full = { code: 'ERR_DISK_FULL' }
    expect([warnings, b.findings()]).toMatchObject([[full], [full]])
    expect(() => kept.value.add(1)).toThrow(expect.objectContaining(full))
    await expect(kept.flush()).rejects.toMatchObject(full)
    free()
    const closing = kept.close()
    const reopened = await net.settle(b.crdt('x', GCounter, DURABLE))
    expect(await closing).toMatchObject({ unconfirmed: [{ isOnDisk: false }] })
    reopened.value.add(1)
    await net.settle(reopened.flush())
    expect(b.findings()).toEqual([])
  })

  it('saves its last updates when its node closes without a leave', async () => {
    const net = dataNetwork()
    const node = await net.createNode()
    ;(await net.settle(node.crdt('x', GCounter, DURABLE))).value.add(4)
    await net.settle(node.close())
    expect((await net.settle((await net.restart(node)).crdt('x', GCounter, DURABLE))).value.value).toBe(4)
  })

  it.each<[string, string, (rows: Rows) => StorageWrite[]]>([
    ['a damaged row', 'ERR_CORRUPT', (rows) => rows.slice(-1).map(([key, row]) => [key, row.with(2, 0)])],
    ['a missing row', 'ERR_CORRUPT', (rows) => rows.slice(-1).map(([key]) => [key, undefined])],
    ['a missing header', 'ERR_CORRUPT', (rows) => rows.slice(0, 1).map(([key]) => [key, undefined])],
    ['a newer format', 'ERR_UNSUPPORTED', (rows) => rows.slice(0, 1).map(([key, row]) => [key, withFirstByte(row, 3)])],
  ])('refuses a folder with %s, and leaves it untouched', async (_, code, change) => {
    const net = dataNetwork()
    const node = await net.createNode()
    const counter = await net.settle(node.crdt('x', GCounter, DURABLE))
    counter.value.add(1)
    await net.settle(counter.close())
    const rows = await edit(net, node, change)
    await expect(net.settle(node.crdt('x', GCounter, DURABLE))).rejects.toMatchObject({ code })
    expect(await edit(net, node)).toEqual(rows)
  })

  it('refuses the folder of another value or of a store, and shares its own between handles', async () => {
    const net = dataNetwork()
    const node = await net.createNode()
    const opening = [node.crdt('x', GCounter, DURABLE), node.crdt('x', GCounter, DURABLE)] as const
    expect(() => node.crdt('x', GCounter)).toThrow(expect.objectContaining({ code: 'ERR_BUSY' }))
    const [first, second] = await net.settle(Promise.all(opening))
    expect(second.replica).toBe(first.replica)
    await expect(node.crdt('x', GCounter, { durable: '/other' })).rejects.toThrow('already open in the folder /data/x')
    await expect(node.crdt('y', GCounter, DURABLE)).rejects.toMatchObject({ code: 'ERR_BUSY' })
    await expect(node.crdt('memory', GCounter).flush()).rejects.toMatchObject({ code: 'ERR_UNSUPPORTED' })
    await net.settle(Promise.all([first.close(), second.close()]))
    const rows = await edit(net, node)
    await expect(node.crdt('y', GCounter, DURABLE)).rejects.toThrow('holds the value "x" (g-counter), not "y"')
    await expect(node.crdt('x', OrSet, DURABLE)).rejects.toThrow('not "x" (or-set)')
    expect(await edit(net, node)).toEqual(rows)
    const store = await net.settle(node.store('s', { durable: '/store' }))
    await net.settle(store.set('k', 'v'))
    await net.settle(store.close())
    await expect(node.crdt('s', LwwMap, { durable: '/store' })).rejects.toThrow('not a CRDT')
  })
})
