import { createNode } from 'hearsay'
import { shardedMap } from 'hearsay/plugins'
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Agent } from '../../packages/agent/src/index.ts'
import { fetchApi } from '../support/fetch-api.ts'
import { auditPage } from './browser.ts'
import { openDashboard, startAgents } from './dashboard-agents.ts'
import { sharedBrowser } from './shared-browser.ts'

const SOON = { timeout: 60_000 }
const KEY = 'session:secret-id&#?'

const browser = await sharedBrowser()
let agent: Agent

beforeAll(async () => {
  const agents = await startAgents(1)
  agent = agents[0]
  const app = await createNode({ name: 'app', bind: '127.0.0.1:0', join: agent.node.address, plugins: [shardedMap()] })
  const map = app.shardedMap('sessions')
  await map.ready()
  await Promise.all(Array.from({ length: 60 }, (_, i) => map.set(`cart:${100 + i}`, i)))
  await map.set(KEY, { user: 'secret-name', since: new Date(0), padding: 'x'.repeat(2000) }, { ttlMs: 36_000_000 })
  return () => Promise.all([app.close(), agents[Symbol.asyncDispose]()])
})
afterAll(() => expect(browser?.problems.filter((text) => !text.includes('status of 404')) ?? []).toEqual([]))

function keysOf(page: Page): Promise<string[]> {
  return page.getByRole('table', { name: 'Keys' }).getByRole('link').allInnerTexts()
}

describe('the dashboard’s map browser', () => {
  it('lists maps and keys, and shows the value, TTL and size of a key', async () => {
    await using page = await openDashboard(await browser.newPage(), agent, 'maps')
    await page.getByRole('row', { name: /^sessions 61 / }).waitFor()
    await page.getByRole('link', { name: 'sessions' }).click()
    await page.getByLabel('Prefix').fill('cart:')
    await page.keyboard.press('Enter')
    await page.getByText(/^60 keys with/).waitFor()
    await page.getByRole('link', { name: 'Next page' }).click()
    await expect.poll(() => keysOf(page), SOON).toEqual(Array.from({ length: 10 }, (_, i) => `cart:${150 + i}`))
    await page.getByLabel('Key to open').fill('typo')
    await page.keyboard.press('Enter')
    await page.getByText('This key does not exist').waitFor()

    await page.getByRole('button', { name: 'Largest first' }).click()
    await page.getByLabel('Prefix').fill('')
    await page.keyboard.press('Enter')
    await expect.poll(async () => (await keysOf(page))[0], SOON).toBe(KEY)
    await page.getByLabel('Prefix').fill('session:')
    await page.keyboard.press('Enter')
    await page.getByText(/^1 key with/).waitFor()
    await page.getByRole('link', { name: KEY }).click()
    expect(await page.getByRole('group', { name: 'Value' }).innerText()).toMatch(/secret-name.*1970-01-01/s)
    expect(await page.locator('.details').innerText()).toMatch(/Size\s+2[.\d]* KiB\s+TTL\s+10 h/)
    expect(await auditPage(page)).toEqual([])
  })

  it('gives a read-only user sizes, but no key and no value', async () => {
    const { token } = (await (await fetchApi(agent, 'read-only-token', { method: 'POST' })).json()) as { token: string }
    const reader = { httpAddress: agent.httpAddress, token }
    await using page = await openDashboard(await browser.newPage(), reader, 'maps/sessions?key=cart:100')
    await page.getByRole('table', { name: 'Largest values' }).getByText('10 h').waitFor()
    expect(await page.getByRole('main').innerText()).not.toMatch(/secret|cart:/)
    expect(await auditPage(page)).toEqual([])
    for (const path of ['map?name=sessions&key=cart:100', 'map/keys?name=sessions'])
      expect((await fetchApi(reader, path)).status).toBe(403)
    expect(await (await fetchApi(reader, 'map/keys?name=sessions&sort=size')).text()).not.toMatch(/secret|cart:/)
  })
})
