import { MORE_MACHINES } from './more-machines.ts'
import { RETURNS } from './returns.ts'
import type { Scenario } from './trial.ts'
import { TWO_MACHINES } from './two-machines.ts'
import { WITHOUT_DISKS } from './without-disks.ts'

/** All scenarios in virtual time, with their names. */
export const SCENARIOS: readonly (readonly [name: string, scenario: Scenario])[] = Object.entries({
  ...TWO_MACHINES,
  ...MORE_MACHINES,
  ...RETURNS,
  ...WITHOUT_DISKS,
})
