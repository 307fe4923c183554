import { describe, expect, it } from 'vitest'
import { KvAgent } from '../../../../test/support/kv-agents.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'

/** Lua prints larger numbers with an exponent. */
const LUA_LIMIT = 1e14
const STRONG = { strongStore: { embedded: 'a' } }

// regression: lua-gateway-never-sees-a-second-change
describe.each([
  ['gossip', {}, []],
  ['the embedded store', STRONG, ['session/list', 'health/service/web?consistent']],
])('the indexes of an agent with %s', (_, options, others) => {
  const paths = ['health/service/web', 'catalog/nodes', 'kv/key', 'kv/?recurse', 'event/list', ...others]

  async function start(): Promise<KvAgent> {
    const a = await KvAgent.start('a', options)
    await a.call('PUT agent/service/register', { Name: 'web', Port: 80 })
    await a.call('PUT kv/key', 'value')
    await a.call('PUT event/fire/deploy')
    if (others.length > 0) await a.session()
    await waitUntil('the event', async () => (await a.text('GET event/list')) !== '[]')
    return a
  }

  it('have at most 14 digits', async () => {
    const a = await start()
    for (const path of paths) {
      const { index, text } = await a.call(`GET ${path}`)
      const inBody = Array.from(text.matchAll(/Index":(\d+)/g), ([, digits]) => Number(digits))
      expect(index, path).toBeGreaterThan(1)
      expect(Math.max(index, ...inBody), path).toBeLessThan(LUA_LIMIT)
    }
  })

  it('are reset for a client that still has one of 16 digits, however it prints it', async () => {
    const a = await start()
    for (const path of paths)
      for (const old of ['1799162087262000', '1.799162087262e%2B15', '1.799162087262e+15']) {
        const { index, text } = await a.call(`GET ${path}`)
        const answer = await a.call(`GET ${path}${path.includes('?') ? '&' : '?'}wait=10m&index=${old}`)
        expect(answer, path).toMatchObject({ status: 200, index, text })
      }
  })
})

it("derives an event's index from its id, as Consul's clients do", async () => {
  const a = await KvAgent.start('a')
  const { ID } = JSON.parse(await a.text('PUT event/fire/deploy')) as { ID: string }
  await waitUntil('the event', async () => (await a.text('GET event/list')).includes(ID))
  const bytes = Buffer.from(ID.replaceAll('-', ''), 'hex')
  expect((await a.call('GET event/list')).index).toBe(Number(bytes.readBigUInt64BE(0) ^ bytes.readBigUInt64BE(8)))
})
