import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { runCli } from '../../../../test/support/run-cli.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { type Agent, createAgent } from '../agent.ts'

const FREE = '127.0.0.1:0'

test('the WAN key is rotated while one gateway is stopped and another is gone for good', {
  timeout: 180_000,
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-wan-key-'))
  const key = randomBytes(32)
  const agents: Agent[] = []
  onTestFinished(async () => {
    await Promise.all(agents.map((agent) => agent.close()))
    rmSync(folder, { recursive: true })
  })
  const start = async (datacenter: string): Promise<Agent> => {
    const wan = { bind: FREE, key, join: agents[0]?.wan?.address ?? [] }
    const own = { datacenter, dataDir: join(folder, datacenter), key: Buffer.alloc(32, datacenter) }
    const agent = await createAgent({ ...own, name: 'gateway', bind: FREE, http: FREE, wan })
    agents.push(agent)
    agent.node.catalog.register({ name: 'web' })
    return agent
  }
  const first = await start('dc1')
  const second = await start('dc2')
  const stopped = await start('dc3')
  const gone = await start('dc4')
  const cli = (...args: string[]) => runCli([...args, '--wan', '--http', first.httpAddress ?? ''])
  const reaches = async (datacenter: string): Promise<boolean> =>
    (await (await fetch(`http://${first.httpAddress}/v1/catalog/services?dc=${datacenter}`)).text()).includes('"web"')
  for (const name of ['dc2', 'dc3', 'dc4']) await waitUntil(`${name} answers`, () => reaches(name))
  const lanKeys = first.node.keys.ring
  await Promise.all([stopped.leave(), gone.leave()])
  await waitUntil('two have left', () => first.wan?.members().filter(({ status }) => status === 'left').length === 2)

  expect((await cli('keys', 'rotate')).stdout).toMatch(/kept.*gateway.dc3 gateway.dc4/)
  expect([await reaches('dc2'), first.node.keys.ring]).toEqual([true, lanKeys])
  const returned = await start('dc3')
  await waitUntil('dc3 has the new key', () => first.wan?.keys.retiring?.awaited['gateway.dc3'] === undefined)
  await waitUntil('dc3 answers', () => reaches('dc3'))
  expect.soft((await cli('keys', 'verify')).stderr).toMatch(/gateway.dc4.*--prune --wan/)
  expect(await cli('remove', 'gateway.dc4', '--prune')).toMatchObject({ code: 0, stderr: '' })
  await waitUntil('the old key is removed', () =>
    [first, second, returned].every(({ wan }) => wan?.keys.ring.length === 1),
  )
  expect(await cli('keys', 'verify')).toMatchObject({ code: 0, stderr: '' })
  expect(await cli('remove', 'typo', '--prune')).toMatchObject({ code: 3, stderr: expect.stringContaining('unknown') })

  await second.leave()
  expect((await start('dc2')).wan?.keys.ring).toEqual(first.wan?.keys.ring)
  await waitUntil('dc2 answers, although its settings have the old key', () => reaches('dc2'))
})
