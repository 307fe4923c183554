import type { Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type Mutation, mutationsOf } from '../support/json-mutations.ts'
import { waitUntil } from '../support/wait-until.ts'
import { type BusyCluster, startBusyCluster } from './busy-cluster.ts'
import { openDashboard } from './dashboard-agents.ts'
import { sharedBrowser } from './shared-browser.ts'
import { bySize } from '../support/size.ts'

const FEED = '/v1/hearsay/feed'
/** The screens that use more of the feed than the observer's name. */
const FEED_SCREENS = /^(?:$|members|topology)/
const browser = await sharedBrowser()
let cluster: BusyCluster

beforeAll(async () => {
  cluster = await startBusyCluster('web', 'text')
  return () => cluster[Symbol.asyncDispose]()
})
afterAll(() => expect(browser?.problems.filter((text) => !text.includes('could not be shown')) ?? []).toEqual([]))

/** Opens a screen, and returns the real responses that it shows, by their path and query. */
async function record(page: Page, screen: string): Promise<Record<string, string>> {
  const responses: Record<string, string> = {}
  // Chromium does not always keep a body that the page has read as a stream, so the test fetches each one itself.
  await page.route('**/v1/**', async (route) => {
    const response = await route.fetch()
    const { pathname, search } = new URL(response.url())
    if (response.ok() && !search.includes('since=')) responses[pathname + search] = await response.text()
    await route.fulfill({ response })
  })
  await openDashboard(page, cluster.agent, screen)
  await page.waitForResponse((response) => response.url().includes('since='))
  const isLoaded = async (): Promise<boolean> => !/Loading…|No results yet/.test(await page.locator('main').innerText())
  await waitUntil('the screen has its data', isLoaded)
  await page.unrouteAll({ behavior: 'wait' })
  delete responses['/v1/hearsay/session']
  return responses
}

/** Runs in the page. Shows the screen once for each mutation, and returns what was wrong. */
async function replay(input: {
  responses: Record<string, string>
  mutations: (Mutation & { url: string })[]
}): Promise<string[]> {
  const { hash, pathname } = location
  const otherTab = new BroadcastChannel(`hearsay-token:${pathname}`)
  const frame = (): Promise<unknown> => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))
  const text = (): string => document.body.textContent ?? ''
  const problems: string[] = []
  let responses = input.responses
  let requests = 0
  let label = ''
  addEventListener(
    'error',
    ({ message }) => message.includes('A panel could not') || problems.push(`${label}: ${message}`),
  )
  window.fetch = (path) => {
    const url = (path as string).slice(2).replace(/\?since=.*/, '')
    const isKnown = url in responses
    requests++
    const init = { status: isKnown ? 200 : 401, headers: { 'content-type': 'application/json' } }
    return Promise.resolve(new Response(isKnown ? responses[url] : '{}', init))
  }
  for (const [index, { url, json, isCompatible, ...mutation }] of input.mutations.entries()) {
    // A refused request for the feed removes the screen, and a new token starts it again.
    responses = {}
    otherTab.postMessage('')
    while (!text().includes('needs the token') && !text().includes('could not be shown')) await frame()
    location.hash = '#/nowhere'
    while (!text().includes('needs the token')) await frame()
    location.hash = hash
    responses = { ...input.responses, [url]: json }
    label = `${url} ${mutation.label}`
    otherTab.postMessage(`token-${index}`)
    while (text().includes('needs the token')) await frame()
    for (let seen = -1; seen < requests; await frame(), await frame()) seen = requests
    const faults = [/This screen could not be shown/, /\[object|native code/]
    if (isCompatible) faults.push(/could not be shown|undefined|NaN/)
    const found = faults.flatMap((fault) => new RegExp(`.{0,30}(?:${fault.source}).{0,60}`).exec(text()) ?? [])[0]
    if (found !== undefined || document.querySelector('h1') === null)
      problems.push(`${label}: ${found ?? 'no heading'}`)
    if (document.querySelector('.badge.undefined, .badge.function, .symbol path:not([d])'))
      problems.push(`${label}: no tone`)
  }
  return problems
}

describe('the dashboard of a newer agent', () => {
  it.each(Array.from({ length: 18 }, (_, index) => index))('tolerates the mutations of screen %i', async (index) => {
    const screen = cluster.screens[index] ?? ''
    expect(cluster.screens).toHaveLength(18)
    await using page = await browser.newPage({ reducedMotion: 'reduce' })
    const responses = await record(page, screen)
    const mutations = Object.entries(responses)
      .filter(([url]) => url !== FEED || FEED_SCREENS.test(screen))
      .flatMap(([url, json]) => mutationsOf(JSON.parse(json)).map((mutation) => ({ url, ...mutation })))
    expect(mutations.length).toBeGreaterThan(15)
    const chosen = mutations.filter((_, i) => i % bySize(7, 1) === 0)
    expect(await page.evaluate(replay, { responses, mutations: chosen })).toEqual([])
  })

  it('shows unknown values as they are, confines a broken panel, and recovers', async () => {
    await using page = await openDashboard(await browser.newPage(), cluster.agent)
    const shows = (text: string | RegExp): Promise<void> =>
      page.getByText(text).filter({ visible: true }).first().waitFor()
    await page.route('**/feed*', async (route) => {
      const feed = await (await route.fetch({ url: route.request().url().split('?')[0] ?? '' })).json()
      const transitions = [{ sequence: 1, at: 1, type: 'drain', name: 'web' }]
      const members = feed.members.map((one: { name: string }) =>
        one.name === 'web' ? { ...one, status: 'draining' } : one,
      )
      await route.fulfill({
        json: { ...feed, members, transitions, counts: { ...feed.counts, alive: 2, draining: 1 } },
      })
    })
    const checks = [{ check: 'disk', verdict: 'fatal', message: 'it is on fire', advice: 'Run' }]
    await page.route('**/doctor/latest', (route) => route.fulfill({ json: { checks, ageMs: 0 } }))
    await Promise.all(['web drain', '1 is draining', 'it is on fire'].map(shows))
    await page.getByRole('link', { name: 'Members', exact: true }).click()
    await shows('draining (1)')
    await page.route('**/kv/sessions', (route) => route.fulfill({ json: { schema: 2 } }))
    await page.getByRole('link', { name: 'KV', exact: true }).click()
    await shows('This part could not be shown')
    await page.getByRole('table', { name: 'Keys' }).waitFor()
    await page.unrouteAll({ behavior: 'ignoreErrors' })
    await page.getByRole('table', { name: 'Sessions' }).waitFor()
  })
})
