import { expect, it } from 'vitest'
import { planOf } from './plan.ts'
import { runPlan } from './run.ts'

it.for([
  [33, 'a cache joins while all other members leave'],
  [61, 'two connections move to tunnels through each other after a heal'],
  [137, 'a new member at the address of one that has just left gets its messages promptly'],
  [149, 'a node joins a seed that suspects a healthy member'],
  [210, 'a key moves across a partition while a request waits'],
] as const)('seed %i: %s', async ([seed]) => {
  expect((await runPlan(planOf(seed))).failure).toBeUndefined()
})
