import { randomBytes } from 'node:crypto'
import { expect, it } from 'vitest'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { createNode } from '../create-node.ts'
import { parseSeedSource } from './parse-seed.ts'

it('nodes discover each other over mDNS only if they use the same name', async () => {
  const [name, other] = [randomBytes(4).toString('hex'), randomBytes(4).toString('hex')]
  const start = (self: string, join: string): ReturnType<typeof createNode> =>
    createNode({ name: self, bind: '127.0.0.1:0', join: `mdns:${join}` })
  await using a = await start('a', name)
  await using outsider = await start('outsider', other)
  await using b = await start('b', name)
  await waitUntil('the nodes discover each other', () => [a, b].every((node) => node.members().length === 2))
  expect(outsider.members()).toHaveLength(1)
})

it('rejects a name that is not a valid DNS label', () => {
  for (const name of ['a.b', '-a', 'ä', 'x'.repeat(64)]) {
    expect(() => parseSeedSource(`mdns:${name}`, 7946)).toThrow(/needs a name of letters/)
  }
})
