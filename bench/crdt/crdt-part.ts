/** Local updates of each CRDT on a running node, beside a Yjs map that also encodes its updates. */
import { setImmediate } from 'node:timers/promises'
import { createNode, Flag, GCounter, LwwMap, LwwRegister, MvRegister, OrMap, OrSet, PnCounter } from 'hearsay'
import { crdt } from 'hearsay/plugins'
import * as Y from 'yjs'
import type { Part, Round, Work } from '../all/bench.ts'
import { cpuTimeOf } from '../support/cpu-time.ts'

const UPDATES = 10_000

/** Applies update number `n` to a key, and returns whether a read shows it. */
type Update = (key: string, n: number) => boolean

export const part: Part = async (bench) => {
  await using node = await createNode({ bind: '127.0.0.1:0', plugins: [crdt()] })
  const prefix = bench.keyPrefix('crdt', '/')

  /** The first round adds all keys, and the others update them. */
  const roundOf = (update: Update, keys: number): Round => {
    let next = 0
    return async () => {
      const count = next === 0 ? Math.max(keys, UPDATES) : UPDATES
      const cpu = await cpuTimeOf(async () => {
        for (const end = next + count; next < end; next++) {
          if (!update(prefix + (next % keys), next)) throw new Error('a read does not show an update')
          if (next % 100 === 0) await setImmediate()
        }
      })
      return cpu / count
    }
  }
  const compare = (name: string, size: number, update: Update, rival = yjsSet()): Promise<void> => {
    const work: Work = { name: `CRDT: ${name}`, via: 'library', size, of: size === 1 ? 'value' : 'keys' }
    return bench.compare(work, roundOf(update, size), { name: 'Yjs map', round: roundOf(rival, size) })
  }

  for (const size of bench.sizes('crdt', 200)) {
    const lwwMap = node.crdt(`lww-map-${size}`, LwwMap).value
    const orSet = node.crdt(`or-set-${size}`, OrSet).value
    const orMap = node.crdt(`or-map-${size}`, OrMap).value
    await compare('LwwMap, set', size, (key, n) => (lwwMap.set(key, n), lwwMap.get(key) === n))
    const readd: Update = (key) => (orSet.delete(key), orSet.add(key), orSet.has(key))
    await compare('OrSet, delete and add', size, readd, yjsSet({ deletes: true }))
    await compare('OrMap, add to a counter', size, (key, n) => {
      const counter = orMap.at(key, PnCounter)
      counter.add(1)
      return counter.value === Math.floor(n / size) + 1
    })
  }
  const lww = node.crdt('lww-register', LwwRegister).value
  const mv = node.crdt('mv-register', MvRegister).value
  const gCounter = node.crdt('g-counter', GCounter).value
  const pnCounter = node.crdt('pn-counter', PnCounter).value
  const flag = node.crdt('flag', Flag).value
  await compare('LwwRegister, set', 1, (_, n) => (lww.set(n), lww.value === n))
  await compare('MvRegister, set', 1, (_, n) => (mv.set(n), mv.values[0] === n))
  await compare('GCounter, add', 1, (_, n) => (gCounter.add(1), gCounter.value === n + 1))
  await compare('PnCounter, add', 1, (_, n) => (pnCounter.add(-1), pnCounter.value === -n - 1))
  await compare(
    'Flag, toggle',
    1,
    (_, n) => (n % 2 === 0 ? flag.enable() : flag.disable(), flag.value === (n % 2 === 0)),
  )
}

function yjsSet({ deletes = false } = {}): Update {
  const document = new Y.Doc()
  document.on('update', () => {})
  const map = document.getMap<number>()
  return (key, n) => {
    if (deletes) map.delete(key)
    map.set(key, n)
    return map.get(key) === n
  }
}
