import { expect, it } from 'vitest'
import { runSeed } from '../../../../../test/features/sharded-map/run.ts'

it.each([
  [1315, 'a leaving owner whose backup crashes does not blame its lease'],
  [474, 'a host with an empty disk waits for the members that are about to enter the map'],
  [1094, 'a member with a full disk has every write for as long as it keeps a spare copy'],
  [1349, 'members that all stop with an empty map report no loss'],
  [1942, 'a key that an increment created leaves no trace once it has expired'],
  [2215, 'a write is not retried after a pause of a day'],
  [4745, "the finding's advice frees the keys of a holder whose name has been reused"],
  [4755, 'the last voter reports that it leaves behind a partition'],
])('passes seed %i of the check sharded-map: %s', async (seed) => {
  expect((await runSeed(seed)).failure).toBeUndefined()
})
