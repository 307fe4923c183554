import { runStorm } from '../../features/sharded-map/run.ts'
import type { Check } from '../check.ts'
import { reportTotals, seedCheck } from '../seed-check.ts'

/** The world `storms` of the check `sharded-map`, by itself. */
export const check: Check = seedCheck({
  name: 'sharded-map-storms',
  title:
    'a sharded map with the default settings is linearizable through partitions, pauses, kills and power cuts together',
  seeds: { small: 5, full: 2000 },
  runSeed: runStorm,
  worker: 'test/features/sharded-map/storm-worker.js',
  summarize: (report, outcomes) => reportTotals(report, outcomes, { operations: 'operations' }),
})
