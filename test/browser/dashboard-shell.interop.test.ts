import { setTimeout as sleep } from 'node:timers/promises'
import type { Page } from 'playwright-core'
import { afterAll, describe, expect, it } from 'vitest'
import { TestProcess } from '../support/child-process.ts'
import { crowdedAgent } from '../support/crowded-agent.ts'
import { HEARSAY } from '../support/project.ts'
import { waitUntil } from '../support/wait-until.ts'
import { auditPage } from './browser.ts'
import { openDashboard, startAgents } from './dashboard-agents.ts'
import { startProxy } from './reverse-proxy.ts'
import { sharedBrowser } from './shared-browser.ts'

const browser = await sharedBrowser()
const TOKEN = 'a+permanent/token&of=the#agent'
const FAILED_REQUEST = /^console: Failed to load resource/

function shows(page: Page, text: string | RegExp): Promise<void> {
  return page.getByText(text).first().waitFor()
}

afterAll(() => {
  expect(browser?.problems.filter((problem) => !FAILED_REQUEST.test(problem)) ?? []).toEqual([])
})

describe.concurrent('the dashboard', () => {
  it('asks for a token, rejects an ACL token, and signs out', async () => {
    const secret = 'a-token-with-limited-rights'
    await using agents = await startAgents(1, { acl: { tokens: { web: { secret, rules: ['kv::read'] } } } })
    await using page = await browser.newPage()
    await page.goto(`http://${agents[0].httpAddress}/`)
    const signIn = async (token: string): Promise<void> => {
      await page.getByLabel('Token').fill(token)
      await page.keyboard.press('Enter')
    }
    await signIn(secret)
    await shows(page, 'The token is not valid.')
    expect(await auditPage(page)).toEqual([])
    await signIn(agents[0].token)
    await shows(page, 'Observing n1')
    await page.reload()
    expect(await page.evaluate(() => JSON.stringify([sessionStorage, localStorage]))).not.toContain(agents[0].token)

    // A link with a wrong token leaves the session alone. Signing out also ends it in a tab that has navigated away.
    const away = await openDashboard(await page.context().newPage(), {
      httpAddress: agents[0].httpAddress,
      token: 'wrong',
    })
    await shows(away, 'Observing n1')
    await away.goto('about:blank')
    const signedOut = page.waitForResponse((response) => response.request().method() === 'DELETE')
    await page.getByRole('button', { name: 'Sign out' }).click()
    await Promise.all([signedOut, page.getByRole('heading', { name: 'Sign in' }).waitFor()])
    await away.goBack()
    await away.getByRole('heading', { name: 'Sign in' }).waitFor()
    expect(await page.context().cookies()).toEqual([])
  })

  it('works in ten tabs, which share the token, and pauses in a hidden tab', async () => {
    await using agents = await startAgents(1)
    await using proxy = await startProxy(agents[0].httpAddress ?? '')
    await using first = await openDashboard(await browser.newPage(), { ...proxy, token: agents[0].token })
    expect(first.url()).toBe(`http://${proxy.httpAddress}/ui/#/`)
    const others = await Promise.all(Array.from({ length: 9 }, () => first.context().newPage()))
    await Promise.all(others.map((tab) => tab.goto(`http://${proxy.httpAddress}/ui`)))
    await using late = await startAgents(1, { name: 'late' })
    await late[0].node.join(agents[0].node.address)
    await Promise.all([first, ...others].map((tab) => shows(tab, 'All 2 members are alive.')))
    await Promise.all(others.map((tab) => tab.close()))

    const setHidden = (value: boolean): Promise<boolean> =>
      first.evaluate((hidden) => {
        Object.defineProperty(document, 'hidden', { value: hidden, configurable: true })
        return document.dispatchEvent(new Event('visibilitychange'))
      }, value)
    await setHidden(true)
    const isSilent = async (): Promise<boolean> => {
      const before = proxy.requests.length
      await sleep(2500) // longer than the pause of any poll of the Overview
      return proxy.requests.length === before
    }
    await waitUntil('the hidden tab sends no request', isSilent, { timeoutMs: 20_000 })
    await late[0].leave()
    await setHidden(false)
    await shows(first, 'late left')
    const checks = [{ check: 'members', verdict: 'ok', message: 'none failed', advice: null }]
    await first.route('**/doctor/latest', (route) => route.fulfill({ json: { checks, ageMs: 0, isOutdated: true } }))
    await shows(first, '0 problems in 1 check')
    await shows(first, 'These results are out of date.')
    expect(await first.getByText('No problems found').count()).toBe(0)
  })

  it('shows the voters, the one that breaks ties, and a banner while a member has no quorum', async () => {
    await using agent = await crowdedAgent(0)
    await using page = await openDashboard(await browser.newPage(), agent)
    const voter = { isLive: true, isWitness: false, breaksTies: false, isCritical: false }
    const voters = [
      { ...voter, name: 'web-1', host: '10.0.0.1', breaksTies: true, isCritical: true },
      { ...voter, name: 'web-2', host: '10.0.0.2' },
    ]
    const checks: object[] = []
    await page.route('**/doctor/latest', (route) => route.fulfill({ json: { checks, voters, ageMs: 0 } }))
    await shows(page, 'To survive the loss of either machine')
    const rows = await page.getByRole('table', { name: 'Voters' }).getByRole('row').allInnerTexts()
    expect(rows[1]).toMatch(/web-1.*breaks ties.*maps and singletons stop/s)
    expect(await page.getByText('The quorum needs attention.').count()).toBe(0)
    checks.push({ check: 'quorum', verdict: 'failed', message: 'no quorum on web-2', advice: 'Start web-1' })
    await shows(page, 'The quorum needs attention.')
  })

  it('shows the witness record with its last contact, whether it votes or not', async () => {
    await using agent = await crowdedAgent(0)
    await using page = await openDashboard(await browser.newPage(), agent)
    const voter = { isLive: true, isWitness: false, isRecord: false, breaksTies: false, isCritical: false }
    const voters = [
      { ...voter, name: 'web-1', host: '10.0.0.1' },
      { ...voter, name: 'web-2', host: '10.0.0.2' },
      { ...voter, name: 'kubernetes:shop', host: '', isWitness: true, isRecord: true },
    ]
    const record = { name: 'kubernetes:shop', isVoter: true, lastContactMs: 4000 }
    await page.route('**/doctor/latest', (route) => route.fulfill({ json: { checks: [], voters, record, ageMs: 0 } }))
    await shows(page, 'The record kubernetes:shop votes. Last contact: 4 s before the last check.')
    const rows = await page.getByRole('table', { name: 'Voters' }).getByRole('row').allInnerTexts()
    expect(rows[3]).toMatch(/kubernetes:shop.*live.*witness record/s)
    voters.pop()
    record.isVoter = false
    await shows(page, 'does not vote now')
    expect(await page.getByText('To survive the loss of either machine').count()).toBe(0)
  })

  it('bounds the bytes per second while 1,300 members change, and catches up', async () => {
    await using agent = await crowdedAgent(1300)
    await using proxy = await startProxy(agent.httpAddress ?? '')
    const startedAt = performance.now()
    await using page = await openDashboard(await browser.newPage(), { ...proxy, token: agent.token })
    let bytes = 0
    // Every member changes before every poll, so unlimited polling would receive 650 kB each time.
    const receiveMore = (): boolean => {
      if (proxy.bytes > bytes + 100_000) agent.crowd.updateAll()
      bytes = proxy.bytes
      return bytes > 2_400_000
    }
    await waitUntil('the page has received 2.4 MB', receiveMore)
    const allowed = 1_000_000 + 550_000 + 110 * (performance.now() - startedAt) // the burst, one response, and the rate
    expect(bytes).toBeLessThan(allowed)
    agent.crowd.fail(7)
    await shows(page, 'Of 1,301 members, 1 has failed.')
  })

  it('shows the age of its data during a stall, and recovers from that, and keeps no permanent token', async () => {
    await using agents = await startAgents(1, { token: TOKEN })
    const http = agents[0].httpAddress ?? ''
    await using proxy = await startProxy(http)
    await using page = await openDashboard(await browser.newPage(), { ...proxy, token: encodeURIComponent(TOKEN) })
    proxy.isStalled = true
    await shows(page, /Updates have stopped. This data is \d+ s old/)
    await shows(page, 'At the last update: This agent is the only live member.')
    proxy.isStalled = false
    await page.getByText('Live', { exact: true }).waitFor() // the stalled response is still open
    await page.route('**/v1/**', (route) => route.fulfill({ contentType: 'text/html', body: '<h1>Maintenance</h1>' }))
    await shows(page, /Updates have stopped.*It may be a proxy’s page/)
    await page
      .getByRole('alert')
      .getByText(/^The response is not valid JSON/)
      .waitFor() // the poll of a panel
    await page.unrouteAll()
    await page.getByText('Live', { exact: true }).waitFor()
    await agents[0].close()
    await shows(page, 'The agent cannot be reached.')
    await using _ = await startAgents(1, { name: 'again', http, token: TOKEN })
    await shows(page, 'The session has ended.')
    await page.getByLabel('Token').fill(TOKEN)
    await page.keyboard.press('Enter')
    await shows(page, 'Observing again')
    expect(await page.getByText('Updates have stopped.').count()).toBe(0)
  })

  it('renders when most nodes and the strong store are down', async () => {
    const swim = { probeIntervalMs: 200, probeTimeoutMs: 100 }
    await using agents = await startAgents(3, { swim, strongStore: { embedded: 'n3' } })
    await Promise.all(agents.slice(1).map((agent) => agent.close()))
    await using page = await openDashboard(await browser.newPage(), agents[0])
    await shows(page, 'n1 has marked 2 of 3 members as failed.')
    for (const link of await page.getByRole('navigation').getByRole('link').all()) {
      await link.click()
      await page.getByRole('heading', { level: 1, name: await link.innerText() }).waitFor()
      await shows(page, 'Observing n1')
    }
  })

  it('controls the cluster of "hearsay up", and outlives the agent that it observes', async () => {
    const up = new TestProcess(process.execPath, [HEARSAY, 'up', '--nodes', '3', '--profile', 'local', '--no-drill'])
    await using _ = { [Symbol.asyncDispose]: () => up.kill() }
    await waitUntil('the address is printed', () => /dashboard: \S+\n/.test(up.output), { seen: () => up.output })
    const url = new URL(/dashboard: (\S+)/.exec(up.output)?.[1] ?? '')
    const kill = async (headers: Record<string, string>): Promise<number> =>
      (await fetch(`${url.origin}/v1/demo/n2/kill`, { method: 'POST', headers })).status
    const authorization = `Bearer ${url.hash.slice('#token='.length)}`
    expect([await kill({}), await kill({ authorization, origin: 'http://other.example' })]).toEqual([401, 403])

    await using page = await browser.newPage()
    await page.goto(url.href)
    const click = (name: string): Promise<void> => page.getByRole('button', { name }).click()
    await shows(page, 'Observing n1')
    await waitUntil('the others have joined the seed', () => up.output.includes('all 3 agents see each other as alive'))
    await click('Kill n1')
    await shows(page, 'Observing n2')
    await shows(page, 'n1 failed')
    await page.getByRole('list', { name: 'Problems' }).getByRole('link', { name: 'n1' }).first().waitFor()
    expect(await auditPage(page)).toEqual([])
    await page.getByRole('row', { name: /^n1 down failed/ }).waitFor()
    await click('Restart n1')
    await shows(page, 'All 3 members are alive.') // the banner disappears, which moves the buttons
    await click('Pause n3')
    await page.getByRole('row', { name: /^n3 paused (?:suspect|failed)/ }).waitFor()
    await click('Resume n3')
    await click('Observe n1')
    await shows(page, 'Observing n1')
    await shows(page, 'All 3 members are alive.')
  })
})
