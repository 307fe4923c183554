import { below } from '../../../../hearsay/src/base/rng.ts'

/** A table of fixed size: an invertible Bloom lookup table. */
export interface FixedTable {
  /** Symbols that are in it: the difference. */
  readonly symbols: number
  /** Cells that each symbol is in, one in each of as many parts of equal size. */
  readonly hashes: number
  /** Cells of a part. */
  readonly part: number
}

/**
 * Whether all symbols can be found by peeling: a cell with one symbol gives it away; taken out of its other cells, it
 * leaves more with one.
 */
export function isDecodable({ symbols, hashes, part }: FixedTable, random: () => number): boolean {
  const cells = Int32Array.from({ length: symbols * hashes }, (_, i) => (i % hashes) * part + below(random, part))
  const [counts, sums] = [new Int32Array(hashes * part), new Int32Array(hashes * part)]
  const change = (symbol: number, by: 1 | -1): void => {
    for (let i = symbol * hashes; i < (symbol + 1) * hashes; i++) {
      const cell = cells[i] as number
      counts[cell] = (counts[cell] as number) + by
      sums[cell] = (sums[cell] as number) ^ symbol
      if (by === -1 && counts[cell] === 1) single.push(cell)
    }
  }
  const single: number[] = []
  for (let symbol = 0; symbol < symbols; symbol++) change(symbol, 1)
  counts.forEach((count, cell) => count === 1 && single.push(cell))
  let left = symbols
  for (let cell = single.pop(); cell !== undefined; cell = single.pop()) {
    if (counts[cell] !== 1) continue
    change(sums[cell] as number, -1)
    left--
  }
  return left === 0
}
