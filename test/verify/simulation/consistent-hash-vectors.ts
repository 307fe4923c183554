import { createHash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import {
  jumpHash,
  maglevTable,
  preferenceOf,
} from '../../../packages/lab/src/experiments/consistent-hashing/consistent-hashing.ts'
import { count } from '../../vectors/count.ts'
import { readVectors } from '../../vectors/read-vectors.ts'
import type { Check } from '../check.ts'

type Case = { readonly name: string } & (
  | { kind: 'jump'; key: string; buckets: number }
  | { kind: 'jump-table'; key: string; bucketsFrom: number; expected: number[] }
  | { kind: 'jump-many'; keys: string[]; buckets: number }
  | { kind: 'maglev'; backends: string[]; dead: number[]; tableSize: number }
  | { kind: 'maglev-permutation'; permutations: ([number, number, ...number[]] | null)[]; tableSize: number }
)

/** The lab's jump hash and Maglev tables, against go-jump, go-maglev and the Maglev paper. */
export const check: Check = {
  name: 'consistent-hash-vectors',
  title: 'Jump hash and Maglev match their reference implementations',
  run(_size, report) {
    const kinds = new Map<string, number>()
    for (const vector of readVectors<{ cases: Case[] }>('consistent-hash/consistent-hash.json').cases) {
      const compared = Object.entries(compute(vector)).filter(([field]) => field in vector)
      report.expect(compared.length > 0, `${vector.name}: nothing was compared`)
      for (const [field, ours] of compared)
        report.expect(isDeepStrictEqual(ours, Reflect.get(vector, field)), `${vector.name}: ${field} differs`)
      count(kinds, vector.kind)
    }
    for (const [kind, cases] of kinds) report.figure(`${kind}: cases`, cases)
    report.expect(kinds.size === 5, `${kinds.size} kinds of cases were compared, not 5`)
    return Promise.resolve()
  },
}

/** Returns our results, by the name of the field that records the reference's. */
function compute(vector: Case): Record<string, unknown> {
  switch (vector.kind) {
    case 'jump':
      return { expected: jump(vector.key, vector.buckets) }
    case 'jump-table':
      return { expected: vector.expected.map((_, i) => jump(vector.key, vector.bucketsFrom + i)) }
    case 'jump-many':
      return { expected: vector.keys.map((key) => jump(key, vector.buckets)) }
    case 'maglev': {
      const preferences = vector.backends.map((name) => preferenceOf(name, vector.tableSize))
      const live = preferences.map((preference, i) => (vector.dead.includes(i) ? undefined : preference))
      const lookup = [...maglevTable(live, vector.tableSize)]
      const bigEndian = Uint8Array.from(lookup.flatMap((backend) => [backend >> 8, backend & 0xff]))
      return {
        offsets: preferences.map(({ offset }) => offset),
        skips: preferences.map(({ skip }) => skip),
        lookup,
        lookupFirst100: lookup.slice(0, 100),
        lookupSha256BE16: createHash('sha256').update(bigEndian).digest('hex'),
        slotsPerBackend: preferences.map((_, i) => lookup.filter((backend) => backend === i).length),
      }
    }
    case 'maglev-permutation': {
      const size = vector.tableSize
      const backends = vector.permutations.map((order) =>
        order === null ? undefined : { offset: order[0], skip: (order[1] - order[0] + size) % size },
      )
      return { lookup: [...maglevTable(backends, size)] }
    }
    default:
      return {}
  }
}

function jump(key: string, buckets: number): number {
  return jumpHash(Number(BigInt(key) >> 32n), Number(BigInt.asUintN(32, BigInt(key))), buckets)
}
