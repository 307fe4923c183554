import type { RunInput } from 'hearsay-lab/internal'
import type { Locator } from 'playwright-core'
import { afterAll, afterEach, describe, expect, it } from 'vitest'
import { STOPS } from '../../packages/web/src/playground/tour/parts.ts'
import { inProject } from '../support/project.ts'
import { auditPage, serveFolder } from './browser.ts'
import { fragmentOf, PlaygroundPage } from './playground-page.ts'
import { runIn } from './playground-replay.ts'
import { sharedBrowser } from './shared-browser.ts'

const browser = await sharedBrowser()
const site = await serveFolder(inProject('packages/lab/dist/playground'))
afterAll(() => site[Symbol.asyncDispose]())
afterEach(() => expect(browser?.problems.splice(0) ?? []).toEqual([]))

const POLL = { timeout: 30_000 }
const SWIM: RunInput = { protocol: 'swim', nodes: 6 }
const RUMOR: RunInput = { protocol: 'rumor', nodes: 200, actions: [{ at: 0, kind: 'publish', node: 0 }] }

async function open(run: RunInput, atMs: number, options = {}): Promise<PlaygroundPage> {
  const app = await PlaygroundPage.open(browser, site.url + fragmentOf(run, atMs), options)
  await app.moment()
  return app
}

async function lastAction(app: PlaygroundPage): Promise<unknown> {
  await app.click('Export')
  const link = await app.page.getByLabel('Link to this moment').inputValue()
  await app.click('Close')
  return runIn(link).actions.at(-1)
}

function field(app: PlaygroundPage, name: string): Locator {
  return app.page.getByRole('spinbutton', { name, exact: true })
}

async function type(input: Locator, text: string): Promise<void> {
  await input.selectText()
  await input.pressSequentially(text)
}

describe('the history', () => {
  it('returns to the earlier run after a change of the protocol or the setup, and forward again', async () => {
    await using app = await open(SWIM, 2000)
    const { page } = app
    await app.click('Crash')
    const crashed = await app.moment()
    await page.getByLabel('Protocol').selectOption('plumtree')
    await field(app, 'Seed').fill('7')
    await field(app, 'Seed').press('Enter')
    await page.evaluate(() => history.back())
    await expect.poll(() => field(app, 'Seed').inputValue(), POLL).toBe('1')
    await page.evaluate(() => history.back())
    await expect.poll(() => app.moment(), POLL).toEqual(crashed)
    expect(await app.log()).toContain('n0 crashes.')
    await page.evaluate(() => history.forward())
    await expect.poll(() => page.locator('h1').innerText(), POLL).toBe('Plumtree')
  })

  it('returns to the first visit’s run, whose address names none', async () => {
    await using app = await PlaygroundPage.open(browser, site.url)
    await app.reach(1500)
    await app.page.getByLabel('Protocol').selectOption('plumtree')
    await app.page.evaluate(() => history.back())
    await expect.poll(() => app.page.locator('h1').innerText(), POLL).toBe('Rumor spreading')
  })

  it.each([fragmentOf(SWIM, 0), '#/tour/swim'])('continues a playing run after a reload (%#)', async (fragment) => {
    const options = { manualScreen: true, reducedMotion: 'no-preference' } as const
    await using app = await PlaygroundPage.open(browser, site.url + fragment, options)
    const { page } = app
    await app.moment()
    if (!fragment.includes('tour')) await app.click('Play')
    await page.evaluate(async () => {
      for (let i = 0; i <= 6; i++) await probe.settle(500)
    })
    // Timers fire in order, so the page's own have run by then.
    await page.evaluate(() => new Promise((resolve) => setTimeout(resolve, 1000)))
    const before = await app.moment()
    expect(before.nowMs).toBe(3000)
    await page.reload()
    await expect.poll(async () => (await app.moment()).nowMs, POLL).toBe(3000)
    expect(await app.button('Pause').count()).toBe(1)
  })
})

describe('the controls', () => {
  it('cut a node off from both halves, and reconnect it to its own half', async () => {
    await using app = await open(SWIM, 100)
    await app.click('Split in half', 'Cut off')
    expect(await lastAction(app)).toMatchObject({ groups: [[3, 4, 5], [0]] })
    await app.click('Reconnect')
    expect(await lastAction(app)).toMatchObject({ groups: [[3, 4, 5]] })
    await field(app, 'Selected node').fill('4')
    await app.click('Cut off')
    expect(await lastAction(app)).toMatchObject({ groups: [[3, 5], [4]] })
    await app.click('Reconnect')
    expect(await lastAction(app)).toMatchObject({ groups: [[3, 4, 5]] })
  })

  it('refuse to act on a node that does not exist', async () => {
    await using app = await open(RUMOR, 100)
    await type(field(app, 'Selected node'), '250')
    await app.button('Crash').click({ force: true })
    await app.moment()
    expect(await app.log()).not.toContain('crashes')
    expect(await app.page.getByRole('alert').innerText()).toBe('There is no node 250. Enter a number from 0 to 199.')
    await type(field(app, 'Selected node'), '25')
    await app.click('Crash')
    expect(await app.log()).toContain('n25 crashes.')
  })

  it('keep a refused number marked until it is corrected', async () => {
    await using app = await open(RUMOR, 100)
    const nodes = field(app, 'Nodes')
    await type(nodes, '0')
    await app.page.locator('h1').click()
    await app.click('Crash')
    expect([await nodes.inputValue(), await nodes.getAttribute('aria-invalid')]).toEqual(['0', 'true'])
    expect(await app.page.getByRole('alert').innerText()).toContain('from 2 to 5000. The run still uses 200.')
    expect(await auditPage(app.page)).toEqual([])
    await type(nodes, '200')
    await app.page.locator('h1').click()
    await expect.poll(() => nodes.getAttribute('aria-invalid'), POLL).toBe('false')
    expect((await app.moment()).nowMs).toBe(100)
  })
})

describe('the results', () => {
  it.each([0, 3])('say that a message from n%i has expired during a partition', async (node) => {
    const actions: RunInput['actions'] = [
      { at: 1000, kind: 'partition', groups: [[3]] },
      { at: 2000, kind: 'publish', node },
      { at: 64_000, kind: 'heal' },
    ]
    await using app = await open({ protocol: 'topics', nodes: 4, actions }, 100_000)
    expect((await app.log()).match(/will never get.*/g)).toEqual([
      `will never get 1 message from n${node}. It has expired, because nodes retain messages for only a minute.`,
    ])
  })

  it('show push beside push-pull, in rounds', async () => {
    await using app = await open(RUMOR, 30_000, { reducedMotion: 'reduce' })
    const rounds = async (): Promise<number> => Number(/all 200 nodes after (\d+) rounds/.exec(await app.log())?.[1])
    const push = await rounds()
    await app.page.getByLabel(/^Mode/).selectOption('push-pull')
    await app.moment()
    await app.scrubTo(30_000)
    const pushPull = await rounds()
    expect(pushPull).toBeLessThan(push)
    expect(await app.page.locator('.stat', { hasText: 'Last arrival after' }).textContent()).toContain(
      `${pushPull} rounds`,
    )
    expect(await app.page.locator('.card', { hasText: 'Setups compared' }).locator('td').allTextContents()).toEqual([
      'Mode: Push',
      `All 200 nodes had the rumor after ${push} rounds.`,
      'Mode: Push-pull',
      `All 200 nodes had the rumor after ${pushPull} rounds.`,
    ])
    expect(await auditPage(app.page)).toEqual([])
  })
})

describe('the tour on a phone', () => {
  it('shows each stop’s text and Next without scrolling', async () => {
    const options = { viewport: { width: 360, height: 740 }, manualScreen: true }
    await using app = await PlaygroundPage.open(browser, `${site.url}#/tour`, options)
    const { page } = app
    const next = page.getByRole('link', { name: 'Next', exact: true })
    for (const { id, text } of STOPS) {
      await expect.poll(() => page.getByText(text).count(), POLL).toBe(1)
      for (const element of [page.getByText(text), next]) {
        const { top, bottom } = await element.evaluate((one) => one.getBoundingClientRect().toJSON() as DOMRect)
        expect(top >= 0 && bottom <= 740, `${id}: from ${top} to ${bottom} px`).toBe(true)
      }
      await next.press('Enter')
    }
  })

  it('leads from a stop’s result to the top of the next stop', async () => {
    await using app = await PlaygroundPage.open(browser, `${site.url}#/tour`, { viewport: { width: 360, height: 740 } })
    expect(await auditPage(app.page)).toEqual([])
    await app.page.getByRole('link', { name: `Next: ${STOPS[1]?.title}` }).click({ timeout: 20_000 })
    await app.page.getByRole('heading', { name: STOPS[1]?.title ?? '' }).waitFor()
    expect(await app.page.evaluate(() => scrollY)).toBe(0)
  })
})
