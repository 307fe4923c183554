import type { Setup } from '../../simulation/platforms/index.ts'
import { ROWS_OF_EVERY_CLUSTER } from './rows-of-every-cluster.ts'
import { ROWS_WITH_A_RECORD } from './rows-with-a-record.ts'
import { ROWS_WITHOUT_DISKS } from './rows-without-disks.ts'
import { describeSetup, type Outcome, runScript, type Script } from './run.ts'
import { Trial } from './trial.ts'

/** Every row in each of its setups, by title. */
export const ROWS: ReadonlyMap<string, { readonly setup: Setup; readonly script: Script }> = new Map(
  [...ROWS_WITHOUT_DISKS, ...ROWS_OF_EVERY_CLUSTER, ...ROWS_WITH_A_RECORD].flatMap(({ situation, setups, script }) =>
    setups.map((setup) => [`${situation} (${describeSetup(setup)})`, { setup, script }] as const),
  ),
)

/** Plays the row with a title. The seed varies the timing and the load. */
export function runRow(title: string, seed: number): Promise<Outcome> {
  const row = ROWS.get(title)
  if (row === undefined) throw new Error(`no row has the title "${title}"`)
  return runScript(new Trial(seed, row.setup), row.script)
}
