import { plural } from 'hearsay-common'
import { CliError, EXIT } from '../exit-codes.ts'

/** Redis counts as emptied if it lacks more than this share of the imported keys. */
const MAX_VANISHED = 0.9

/** The import has written nothing, and waiting would not help. */
export class ImportRefusal extends CliError {}

/** What a reading of all keys has found out about the entries of earlier imports. */
export interface Comparison {
  /** The address and the database. */
  readonly redis: string
  /** The entries whose keys Redis still has. */
  readonly present: number
  /** The entries that the import would delete, because their keys have vanished before their time. */
  readonly vanished: number
  /** The entries that were imported from another address or database. */
  readonly foreign: number
}

/**
 * Checks that this is the Redis from which the map has its entries, and that it still has its data. Otherwise the import
 * would take each missing key for a deletion or a logout.
 * @throws {ImportRefusal}
 */
export function checkSameData({ redis, present, vanished, foreign }: Comparison): void {
  if (foreign > 0) {
    const problem = `the map has ${plural(foreign, 'key')} from another address or database than ${redis}`
    const same = `if that is the same data, add --force, which also deletes the ${plural(vanished, 'key')} that this Redis lacks`
    throw refusal(problem, `check the URL; ${same}; to import a second Redis beside the first, add --keep-others`)
  }
  if (vanished > MAX_VANISHED * (present + vanished)) {
    const problem = `Redis on ${redis} lacks ${vanished} of the ${plural(present + vanished, 'imported key')}, as if it had been emptied`
    throw refusal(
      problem,
      'if the old servers have deleted them, run this again with --force, which deletes them from the map',
    )
  }
}

function refusal(problem: string, advice: string): ImportRefusal {
  return new ImportRefusal(EXIT.refused, `${problem}, so the import has stopped without changing the map: ${advice}`)
}
