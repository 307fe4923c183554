import { expect, it } from 'vitest'
import { planOf, planWith } from './plan.ts'
import { runPlan } from './run.ts'

it.for([
  [33, 'a cache joins while all other members leave'],
  [61, 'two connections move to tunnels through each other after a heal'],
  [137, 'a new member at the address of one that has just left gets its messages promptly'],
  [31, 'the writes of a short job reach only one replica'],
  [159, 'in strict mode, a publisher leaves just before a subscriber starts, and then restarts'],
  [149, 'a node joins a seed that suspects a healthy member'],
  [210, 'a key moves across a partition while a request waits'],
  [75, 'a node that has begun to leave acknowledges a write'],
  [135, 'a member from the snapshot has not returned'],
  [53, 'a new subscriber asks a member that has got an old message late'],
  [270, 'a member resumes after all others have been replaced, and gossips them as alive'],
] as const)('seed %i: %s', async ([seed]) => {
  expect((await runPlan(planOf(seed))).failure).toBeUndefined()
})

it.for(['partition', 'one-way partition', 'pause', 'leave in a partition'] as const)(
  'keeps the guarantees of a ring and a singleton without a quorum in a %s',
  async (kind) => {
    const plan = planWith(kind, 27, { workload: 'sharding', hasQuorum: false })
    expect((await runPlan(plan)).failure).toBeUndefined()
  },
)
