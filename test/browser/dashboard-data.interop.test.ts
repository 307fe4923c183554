import { createSocket } from 'node:dgram'
import { createKeyPair, createNode, createRevocation } from 'hearsay'
import { ring } from 'hearsay/plugins'
import type { Page } from 'playwright-core'
import { beforeEach, describe, expect, it } from 'vitest'
import type { Agent, RingOwnersResponse, RingResponse, StatsResponse } from '../../packages/agent/src/index.ts'
import { fetchApi } from '../support/fetch-api.ts'
import { waitUntil } from '../support/wait-until.ts'
import { auditPage } from './browser.ts'
import { openDashboard, startAgents } from './dashboard-agents.ts'
import { sharedBrowser } from './shared-browser.ts'

const HOSTILE = '<img src=x onerror=alert(1)>&#?%'
const LONG = 'w'.repeat(100)

const browser = await sharedBrowser()
let page: Page

beforeEach(async () => {
  page = await browser.newPage()
  return () => page.context().close()
})

/** Ends a test before its agents stop. It may have caused responses with the given statuses. */
async function finish(...statuses: number[]): Promise<void> {
  expect(await page.locator('main img').count()).toBe(0)
  await page.close()
  const problems = browser.problems.splice(0)
  expect(problems.filter((text) => !statuses.some((status) => text.includes(`status of ${status}`)))).toEqual([])
}

/** Waits until a table has these rows. A row may have more cells than are given. */
async function expectRows(name: string, rows: readonly (readonly unknown[])[]): Promise<void> {
  const read = async (): Promise<string[][]> => {
    const found = await page
      .getByRole('table', { name, exact: true })
      .locator('tbody tr')
      .evaluateAll((all: HTMLTableRowElement[]) => all.map(({ cells }) => Array.from(cells, (cell) => cell.innerText)))
    return found.map((cells, i) => cells.slice(0, rows[i]?.length).map((text) => text.replace(/\s+/g, ' ').trim()))
  }
  await expect.poll(read, { timeout: 60_000 }).toEqual(rows)
}

const button = (name: string) => page.getByRole('button', { name, exact: true })
const follow = (name: string) => page.getByRole('main').getByRole('link', { name, exact: true }).first().click()
const see = (text: string | RegExp) => page.getByText(text).filter({ visible: true }).first().waitFor()
const audit = async () => expect(await auditPage(page)).toEqual([])
const ANY = expect.anything()

async function confirm(name: string): Promise<void> {
  await button(name).first().click()
  await page.getByRole('dialog').getByRole('button', { name }).click()
}

async function get<T>(agent: Agent, path: string): Promise<T> {
  return (await (await fetchApi(agent, path)).json()) as T
}

function consul({ httpAddress, token }: Agent, path: string, body?: string): Promise<Response> {
  const method = body === undefined ? 'GET' : 'PUT'
  return fetch(`http://${httpAddress}/v1/${path}`, { method, headers: { 'x-consul-token': token }, body: body ?? null })
}

describe('the dashboard', () => {
  it('shows the services of a dead node as critical, as DNS does, and their passing checks as stale', async () => {
    await using agents = await startAgents(2, { swim: { probeIntervalMs: 300, probeTimeoutMs: 150 } })
    const [n1, n2] = agents as unknown as [Agent, Agent]
    const checks = [{ id: 'http', status: 'passing', output: HOSTILE }] as const
    for (const { node } of agents) node.catalog.register({ name: 'web', port: 8080, tags: ['v2', HOSTILE], checks })
    n1.node.catalog.register({ name: HOSTILE + LONG, checks: [{ id: 'disk', status: 'warning', output: LONG }] })
    await openDashboard(page, n1)
    await see('Health checks are failing.')
    await follow('See the checks')
    await expectRows('Services', [
      [HOSTILE + LONG, '1 warning'],
      ['web', '2 passing', `${HOSTILE} v2`],
    ])
    await audit()
    await follow(HOSTILE + LONG)
    await expectRows('Instances', [['n1', HOSTILE + LONG, 'warning']])
    await page.goBack()
    await follow('web')
    await expectRows('DNS answers', [[expect.stringContaining('n1.node')], [expect.stringContaining('n2.node')]])

    await n2.close()
    await expectRows('Instances', [
      ['n1', 'web', 'passing'],
      ['n2', 'web', 'critical'],
    ])
    await expectRows('Checks', [
      ['n2', 'Node is alive (serfHealth)', 'critical'],
      ['n2', 'http', 'stale, was passing', HOSTILE],
      ['n1', ANY, 'passing'],
      ['n1', 'http', 'passing', HOSTILE],
    ])
    await expectRows('DNS answers', [[expect.stringContaining('n1.node')]])
    await expectRows('Instances left out', [['web on n2', expect.stringContaining('serfHealth is critical')]])
    await audit()

    const error = { code: 'ERR_FORBIDDEN', message: 'the host is not allowed' }
    await page.route('**/hearsay/service?*', (route) => route.fulfill({ status: 403, json: { error } }))
    await see(/The host is not allowed\. The dashboard needs the agent’s own token.* is .* old/)
    await finish(403)
  })

  it('lists topics, publishes, and tails a topic only while the tab is visible', async () => {
    await using agents = await startAgents(2)
    const [n1, n2] = agents as unknown as [Agent, Agent]
    const received: string[] = []
    const topic = n2.node.topic(HOSTILE).on('message', ({ text }) => received.push(text))
    await openDashboard(page, n1, 'topics')
    await expectRows('Topics', [[HOSTILE, 'no publisher', '0', '1']])
    await audit()
    await follow(HOSTILE)
    const isTailing = async (): Promise<boolean> =>
      (
        await get<{ members: { member: string; subscriptions: number }[] }>(
          n1,
          `topics?name=${encodeURIComponent(HOSTILE)}`,
        )
      ).members.some(({ member, subscriptions }) => member === 'n1' && subscriptions > 0)
    expect(await isTailing()).toBe(false)
    await button('Start tail').click()
    await waitUntil('the tail has subscribed', isTailing)
    await page.getByLabel('Payload').fill(HOSTILE)
    await button('Publish').click()
    await see('Sent to 1 other member')
    await waitUntil('the message has arrived', () => received.includes(HOSTILE))
    const { id } = await topic.publish(Uint8Array.of(0xff, 0))
    const messages = page.getByRole('list', { name: 'Messages' })
    expect(await messages.getByRole('link', { name: id }).getAttribute('href')).toBe(`#/spread?id=${id}`)
    for (const text of ['ff 00', HOSTILE]) await messages.getByText(text).waitFor()
    await expectRows('Members', [
      ['n1', '1', '2'],
      ['n2', '1', '2'],
    ])
    await audit()

    const setHidden = (value: boolean) =>
      page.evaluate((hidden) => {
        Object.defineProperty(document, 'hidden', { value: hidden, configurable: true })
        document.dispatchEvent(new Event('visibilitychange'))
      }, value)
    await setHidden(true)
    await waitUntil('the tail has ended', async () => !(await isTailing()))
    await setHidden(false)
    await waitUntil('the tail has resumed', isTailing)
    await Promise.all(Array.from({ length: 200 }, () => topic.publish('flood')))
    await see(/\d+ more messages not shown/)
    await see('Paused while the tab was hidden')
    for (let i = 0; i < 3; i++) {
      await using tab = await openDashboard(await page.context().newPage(), n1, 'topics/other')
      expect(await button('Stop tail').count()).toBe(1)
      await tab.getByRole('button', { name: 'Start tail' }).click()
      await tab.getByRole('row', { name: /^n1/ }).waitFor()
    }
    await see('Stopped, because 3 newer tails have started')
    await finish()
  })

  it('browses and changes a store, and opens none by looking', async () => {
    await using agents = await startAgents(1, { stores: { inventory: { conflicts: { '': 'all' } } } })
    const [n1] = agents
    const store = await n1.store()
    await store.batch(Array.from({ length: 60 }, (_, i) => ({ key: `stock/${100 + i}`, value: `${i}` })))
    await store.batch([
      { key: 'logo', value: Uint8Array.of(0x89, 0x50) },
      { key: 'gone', value: undefined },
    ])
    await store.set(HOSTILE, LONG)
    await store.set(HOSTILE, HOSTILE, { seen: [] })
    await openDashboard(page, n1, 'stores/typo')
    await see('does not have this store open')
    await follow('All stores')
    await expectRows('Stores', [['inventory', 'only replica', '62', '1', '0', '0']])
    await audit()
    await follow('inventory')
    await expectRows('Keys', [[HOSTILE], ['logo', '89 50', '2 B'], ['stock/', 'Folder']])
    await follow(HOSTILE)
    await see('2 concurrent values')
    expect((await page.locator('pre').allTextContents()).sort()).toEqual([HOSTILE, LONG])
    await audit()
    await button('Edit').click()
    await page.getByLabel('New value').fill('merged')
    await confirm('Save')
    await expectRows('Keys', [[HOSTILE, 'merged'], ['logo'], ['stock/']])
    expect(store.get(HOSTILE)?.values).toHaveLength(1)

    await follow('logo')
    await see('binary, shown in hexadecimal')
    expect(await button('Edit').isDisabled()).toBe(true)
    await button('Delete').click()
    await page.keyboard.press('Enter') // the focus is on Cancel
    await page.getByRole('dialog').waitFor({ state: 'hidden' })
    expect(store.get('logo')).toBeDefined()
    await confirm('Delete')
    await see('This key does not exist.')
    await follow('stock/')
    await follow('Next page')
    await expectRows(
      'Keys',
      Array.from({ length: 10 }, (_, i) => [`${150 + i}`, `${50 + i}`]),
    )
    expect(n1.node.stores().map(({ name }) => name)).toEqual(['inventory'])
    await finish()
  })

  it('restores and discards the quarantined keys of a store', async () => {
    await using agents = await startAgents(1, { stores: { s: { tombstoneMs: 1000, periodMs: 50 } } })
    const [n1] = agents
    const store = await n1.store()
    const chunks: Uint8Array[] = []
    await store.batch([HOSTILE, 'keep'].map((key) => ({ key, value: 'old' })))
    await store.backup((chunk) => chunks.push(chunk))
    await store.batch([HOSTILE, 'keep'].map((key) => ({ key, value: undefined })))
    await waitUntil('the tombstones are purged', () => n1.node.stores()[0]?.tombstones === 0)
    await store.restore(() => chunks)
    await openDashboard(page, n1, 'stores/s')
    await expectRows('Quarantined keys', [
      [HOSTILE, 'old'],
      ['keep', 'old'],
    ])
    await audit()
    await confirm('Discard')
    await expectRows('Quarantined keys', [['keep']])
    await confirm('Restore')
    await expectRows('Keys', [['keep', 'old']])
    await finish()
  })

  it('edits KV with check-and-set, and ends a session', async () => {
    await using agents = await startAgents(1, { strongStore: { embedded: 'n1' } })
    const [n1] = agents
    const session = await consul(n1, 'session/create', JSON.stringify({ Name: HOSTILE, LockDelay: '0s' }))
    const { ID: id } = (await session.json()) as { ID: string }
    await consul(n1, `kv/leader?acquire=${id}&flags=7`, 'n1')
    await consul(n1, 'kv/config/port', '80')
    await openDashboard(page, n1, 'kv?key=leader')
    await expectRows('Keys', [['config/'], ['leader']])
    await expectRows('Sessions', [[`${HOSTILE} ${id}`, 'valid', 'n1', 'None', 'leader']])
    await see('Locked by session')
    await audit()

    await button('Edit').click()
    await page.getByLabel('New value').fill('mine')
    await consul(n1, 'kv/leader?flags=7', 'theirs')
    await see('Another client has changed this key')
    await confirm('Save')
    await page.getByRole('group', { name: 'Value' }).getByText('mine').waitFor()
    expect(await (await consul(n1, 'kv/leader')).json()).toMatchObject([{ Flags: 7, Value: btoa('mine'), Session: id }])
    await confirm('End session')
    await see('No client has a session')
    await page.reload() // ending the session has changed the key
    await confirm('Delete')
    await expectRows('Keys', [['config/']])
    await finish()
  })

  it('explains a strong store that is missing or down', async () => {
    await using plain = await startAgents(1)
    await using down = await startAgents(1, { strongStore: { embedded: 'absent' } })
    await openDashboard(page, down[0], 'kv')
    await see('The strong store does not respond')
    await openDashboard(page, plain[0], 'kv')
    await see('Sessions and locks need a strong store')
    await page.getByLabel('Key to open or create').fill(HOSTILE)
    await page.keyboard.press('Enter')
    await button('Create').click()
    expect(plain[0].node.stores()).toEqual([])
    await page.getByLabel('New value').fill('1')
    await confirm('Save')
    await expectRows('Keys', [[HOSTILE, '1', '1 B']])
    await finish(504)
  })

  it('shows the shares of a ring and the owner of a key', async () => {
    await using agents = await startAgents(1)
    const [n1] = agents
    const start = (name: string) => createNode({ name, bind: '127.0.0.1:0', join: n1.node.address, plugins: [ring()] })
    const nodes = await Promise.all(['a', 'b', 'c'].map(start))
    try {
      await Promise.all(nodes.map((node, i) => node.ring(HOSTILE, { weight: i + 1, handle: () => '' }).ready()))
      await openDashboard(page, n1, 'rings')
      await expectRows('Rings', [[HOSTILE, 'stable', '3', '3', '0']])
      await follow(HOSTILE)
      const query = `name=${encodeURIComponent(HOSTILE)}`
      const { members, maxOverMean } = await get<RingResponse>(n1, `ring?${query}`)
      await expectRows(
        'Members',
        members.map(({ name, weight, share }) => [name, '–', `${weight}`, `${Number((share * 100).toPrecision(3))}%`]),
      )
      await see(`${maxOverMean?.toFixed(2)}×`)
      await page.getByLabel('Key', { exact: true }).fill('cart-7')
      await button('Find owner').click()
      const { owners } = await get<RingOwnersResponse>(n1, `ring/owners?${query}&key=cart-7`)
      await expectRows(
        'Owners',
        owners.map(({ name }) => [name]),
      )
      await audit()
      await finish()
    } finally {
      await Promise.all(nodes.map((node) => node.close()))
    }
  })

  it('shows drops, storms, scores and evidence, and quarantines a member', async () => {
    const [operator, ...pairs] = [createKeyPair(), createKeyPair(), createKeyPair()] as const
    const allow = { n1: pairs[0].publicKey, n2: pairs[1].publicKey }
    await using agents = await startAgents(2, (i) => ({
      key: Buffer.alloc(32),
      strict: { privateKey: pairs[i]?.privateKey ?? '', operators: [operator.publicKey], allow },
    }))
    const [n1, n2] = agents as unknown as [Agent, Agent]
    const { publicKey } = createKeyPair()
    await n1.node.revoke(createRevocation({ publicKey, operatorKey: operator.privateKey }))
    n1.node.reputation.report('n2', HOSTILE, 'reject')
    const socket = createSocket('udp4')
    socket.send('garbage', n1.node.member('n1')?.port, '127.0.0.1', () => socket.close())
    await waitUntil('the packet is dropped', () => Object.keys(n1.node.stats().dropped).length > 0)
    await openDashboard(page, n1, 'storms')
    const { dropped, storm, ...stats } = await get<StatsResponse>(n1, 'stats')
    await expectRows('Drops', [[Object.keys(dropped)[0], '0 drops/s', `${Object.values(dropped)[0]}`]])
    await expectRows('Evidence', [['–', 'revoked', ANY, publicKey]])
    const { scores, threshold } = n1.node.reputation.list()
    await expectRows('Quarantine', [
      [
        'n2',
        'scored',
        expect.stringContaining(` of ${Number(threshold.toPrecision(3))} points`),
        expect.stringContaining(`${scores[0]?.rejected} message rejected`),
      ],
    ])

    const sources = [{ name: HOSTILE, rate: 1200, load: 0.8 }]
    const json = { ...stats, dropped, storm: { ...storm, isActive: true, count: 1, senders: sources, types: sources } }
    await page.route('**/hearsay/stats', (route) => route.fulfill({ json }))
    await see('This agent is overloaded.')
    await expectRows('Senders', [[HOSTILE, '1,200 msg/s', '80%']])
    await audit()

    await confirm('Quarantine')
    await expectRows('Quarantine', [['n2', 'quarantined']])
    expect(n1.node.reputation.isQuarantined('n2')).toBe(true)
    await confirm('Release')
    await see('No member is quarantined')
    await page.getByLabel('Member', { exact: true }).fill('n2')
    await confirm('Exempt')
    await expectRows('Quarantine', [['n2', 'exempt']])
    n2.node.reputation.quarantine('n1')
    await see('This agent is quarantined by n2')
    await finish()
  })
})
