import { CodedSymbols } from '../../packages/extras/src/reconcile/rateless/coded-symbols.ts'
import { DifferenceDecoder } from '../../packages/extras/src/reconcile/rateless/difference-decoder.ts'
import { IndexSequence } from '../../packages/extras/src/reconcile/rateless/index-sequence.ts'
import { type HashedSymbol, SymbolHasher } from '../../packages/extras/src/reconcile/rateless/symbol.ts'
import { wordsToBytes } from '../../packages/extras/src/reconcile/words.ts'
import { sha256 } from '../support/sha256.ts'
import { readVectors } from './read-vectors.ts'
import { fromHex, toHex } from './vector-files.ts'

interface MappingCase {
  readonly kind: 'mapping'
  readonly hash: string
  readonly indices: readonly string[]
}

interface EncodeCase {
  readonly kind: 'encode'
  readonly sipKey: readonly [number, number]
  readonly symbolBytes: number
  readonly symbols: readonly string[]
  readonly coded: readonly (readonly [sum: string, hash: string, count: number])[]
}

interface ReconcileCase {
  readonly kind: 'reconcile'
  readonly sipKey: readonly [number, number]
  readonly symbolBytes: number
  readonly prefix: string
  readonly common: number
  readonly onlyEncoder: number
  readonly onlyDecoder: number
  readonly codedSymbolsUntilDecoded: number
  readonly remoteSorted: readonly string[]
  readonly localSorted: readonly string[]
}

interface OverheadCase {
  readonly kind: 'overhead'
  readonly d: number
  readonly meanOverhead: number
  readonly stderrOverhead: number
  readonly stdevCodedSymbols: number
}

type RibltCase = (MappingCase | EncodeCase | ReconcileCase | OverheadCase) & { readonly name: string }

/** The number of cases of each kind, our mean overhead for each difference size, and any failures. */
export interface RibltOutcome {
  readonly cases: ReadonlyMap<string, number>
  readonly overheads: ReadonlyMap<number, number>
  readonly failures: readonly string[]
}

/**
 * Checks the rateless IBLT against every case in the file. Values must match exactly, and overheads within four
 * standard errors.
 * @param effort - The number of symbols decoded to measure one overhead, so that small differences get more runs.
 */
export function checkRibltVectors(effort: number): RibltOutcome {
  const { cases } = readVectors<{ readonly cases: readonly RibltCase[] }>('riblt/riblt.json')
  const counts = new Map<string, number>()
  const overheads = new Map<number, number>()
  const failures: string[] = []
  for (const vector of cases) {
    counts.set(vector.kind, (counts.get(vector.kind) ?? 0) + 1)
    failures.push(...differences(vector, effort, overheads).map((difference) => `${vector.name}: ${difference}`))
  }
  return { cases: counts, overheads, failures }
}

function differences(vector: RibltCase, effort: number, overheads: Map<number, number>): string[] {
  switch (vector.kind) {
    case 'mapping':
      return checkMapping(vector)
    case 'encode':
      return checkEncoding(vector)
    case 'reconcile':
      return checkReconciliation(vector)
    case 'overhead':
      return checkOverhead(vector, effort, overheads)
    default:
      return ['unknown case kind']
  }
}

function checkMapping({ hash, indices }: MappingCase): string[] {
  const sequence = new IndexSequence(Number.parseInt(hash.slice(8), 16), Number.parseInt(hash.slice(0, 8), 16))
  const ours = indices.map(() => {
    const { index } = sequence
    sequence.advance()
    return String(index)
  })
  return mismatches('the index sequence', ours.join(), indices.join())
}

function checkEncoding({ sipKey, symbolBytes, symbols, coded }: EncodeCase): string[] {
  const hasher = hasherOf(sipKey, symbolBytes)
  const ours = new CodedSymbols(hasher.width, coded.length)
  for (const symbol of symbols) ours.scatter(hasher.ofBytes(fromHex(symbol)), 1)
  return coded.flatMap(([sum, hash, count], i) => [
    ...mismatches(`sum ${i}`, toHex(wordsToBytes(ours.sum(i))), sum),
    ...mismatches(`hash ${i}`, hexWord(ours.hashHigh(i)) + hexWord(ours.hashLow(i)), hash),
    ...mismatches(`count ${i}`, String(ours.count(i)), String(count)),
  ])
}

function checkReconciliation(vector: ReconcileCase): string[] {
  const { sipKey, symbolBytes, prefix, common, onlyEncoder, onlyDecoder } = vector
  const hasher = hasherOf(sipKey, symbolBytes)
  const symbolsOf = (name: string, count: number): HashedSymbol[] =>
    Array.from({ length: count }, (_, i) =>
      hasher.ofBytes(sha256(Buffer.from(`${prefix}-${name}:${i}`)).subarray(0, symbolBytes)),
    )
  const shared = symbolsOf('common', common)
  const decoder = decode(
    hasher,
    [...shared, ...symbolsOf('a', onlyEncoder)],
    [...shared, ...symbolsOf('b', onlyDecoder)],
  )
  return [
    ...mismatches(
      'the number of coded symbols',
      String(decoder.symbols.length),
      String(vector.codedSymbolsUntilDecoded),
    ),
    ...mismatches('the encoder-only set', decoder.of(1).map(toHex).sort().join(), vector.remoteSorted.join()),
    ...mismatches('the decoder-only set', decoder.of(-1).map(toHex).sort().join(), vector.localSorted.join()),
  ]
}

/** The reference used 200 runs with different symbols, so the tolerance combines both standard errors. */
function checkOverhead(vector: OverheadCase, effort: number, overheads: Map<number, number>): string[] {
  const { d, meanOverhead, stderrOverhead, stdevCodedSymbols } = vector
  const runs = Math.max(1, Math.min(200, Math.floor(effort / d)))
  let total = 0
  for (let run = 0; run < runs; run++) total += symbolsNeeded(d, run)
  const ours = total / runs / d
  overheads.set(d, ours)
  const allowed = 4 * Math.hypot(stderrOverhead, stdevCodedSymbols / d / Math.sqrt(runs))
  if (Math.abs(ours - meanOverhead) <= allowed) return []
  return [`the overhead is ${ours.toFixed(4)}, not ${meanOverhead} ± ${allowed.toFixed(4)}`]
}

function symbolsNeeded(difference: number, run: number): number {
  const hasher = hasherOf([run, difference], 8)
  const id = new Uint8Array(8)
  const sides: [HashedSymbol[], HashedSymbol[]] = [[], []]
  for (let i = 0; i < difference; i++) {
    new DataView(id.buffer).setUint32(0, i, true)
    sides[i % 2]?.push(hasher.ofBytes(id))
  }
  return decode(hasher, ...sides).symbols.length
}

/** Adds coded symbols one at a time until the difference is fully decoded. */
function decode(
  hasher: SymbolHasher,
  theirs: readonly HashedSymbol[],
  ours: readonly HashedSymbol[],
): DifferenceDecoder {
  const symbols = new CodedSymbols(hasher.width)
  const decoder = new DifferenceDecoder(hasher, symbols)
  const all = new CodedSymbols(hasher.width, 2 * (theirs.length + ours.length) + 100)
  for (const symbol of theirs) all.scatter(symbol, 1)
  for (const symbol of ours) all.scatter(symbol, -1)
  while (!decoder.isDone) {
    const at = symbols.length
    symbols.extend(at + 1)
    symbols.add(at, all, at, 1)
    decoder.peel()
  }
  return decoder
}

function hasherOf(sipKey: readonly [number, number], symbolBytes: number): SymbolHasher {
  const key = new Uint8Array(16)
  const view = new DataView(key.buffer)
  view.setUint32(0, sipKey[0], true)
  view.setUint32(8, sipKey[1], true)
  return new SymbolHasher(key, symbolBytes)
}

function hexWord(word: number): string {
  return word.toString(16).padStart(8, '0')
}

function mismatches(label: string, ours: string, theirs: string): string[] {
  return ours === theirs ? [] : [`${label} is ${ours.slice(0, 200)}, not ${theirs.slice(0, 200)}`]
}
