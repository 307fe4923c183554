import { counted, type Measured } from '../measured.ts'

/** What the answer needs besides the measurements. */
export interface Repair {
  readonly regions: number
  readonly isReal: boolean
  /** The mean size of one comparison between two regions. */
  readonly comparisonBytes: number
  readonly listingBytes: number
  /** The object contents that all regions together fetched during the repair. */
  readonly fetchedBytes: number
}

const kilobytes = (bytes: number): string => `${(bytes / 1000).toFixed(1)} kB`

/** Answers the study's question. */
export function answer(
  { value }: Measured,
  { regions, isReal, comparisonBytes, listingBytes, fetchedBytes }: Repair,
): string[] {
  const left = value('wrong-objects')
  const before = value('repaired-objects') + left
  const time = `${value('convergence-s').toFixed(1)} s${isReal ? '' : ' of simulated time'}`
  const outcome =
    left === 0
      ? `Yes: our design repaired all ${before} wrong copies in the ${regions} regions within ${time}.`
      : `No: after ${time}, our design had left ${left} of the ${before} wrong copies in the ${regions} regions.`
  const overwrites = (name: string): string => `${counted(value(name), 'copy', 'copies')} with an older version`
  return [
    `${outcome} One comparison of two regions’ buckets took ${kilobytes(comparisonBytes)} on average, whereas the baseline’s full listing takes ${kilobytes(listingBytes)}. Fetching the correct objects took another ${kilobytes(fetchedBytes)} in total.`,
    `After the same faults, the baseline left ${counted(value('sketch-wrong-objects'), 'wrong copy', 'wrong copies')}, and overwrote ${overwrites('sketch-older-overwrites')}. Our design overwrote ${overwrites('older-overwrites')}.`,
    'The baseline’s rule has four weaknesses. It copies a deleted object back from another region. It misses corruption, which does not change a listing. It keeps only one of two concurrent writes. And if a region’s clock is ahead, an older version can have the latest timestamp.',
  ]
}
