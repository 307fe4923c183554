import { randomBytes } from 'node:crypto'
import { expect, it } from 'vitest'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { createNode } from '../create-node.ts'
import { parseSeed } from './parse-seed.ts'

it('nodes that look for the same name by multicast find one another, and nobody else', async () => {
  const [name, other] = [randomBytes(4).toString('hex'), randomBytes(4).toString('hex')]
  const make = (self: string, join: string): ReturnType<typeof createNode> =>
    createNode({ name: self, bind: '127.0.0.1:0', join: `mdns:${join}` })
  await using a = await make('a', name)
  await using stranger = await make('stranger', other)
  await using b = await make('b', name)
  await waitUntil('they know each other', () => [a, b].every((node) => node.members().length === 2))
  expect(stranger.members()).toHaveLength(1)
})

it('a name that DNS cannot have is refused', () => {
  for (const name of ['a.b', '-a', 'ä', 'x'.repeat(64)]) {
    expect(() => parseSeed(`mdns:${name}`, 7946)).toThrow(/needs a name of letters/)
  }
})
