import { describe, expect, it } from 'vitest'
import { fetchApi } from '../support/fetch-api.ts'
import { startBusyCluster } from './busy-cluster.ts'
import { openDashboard, startAgents } from './dashboard-agents.ts'
import { sharedBrowser } from './shared-browser.ts'

const browser = await sharedBrowser()
const MARKUP = '"><img src=x onerror=alert(1)><script>alert(1)</script>'

describe.concurrent('the dashboard under attack', () => {
  it.each([MARKUP.slice(0, 30), 'javascript:alert(1)', '__proto__'])(
    'shows the name %s as text on every screen, to a reader',
    async (name) => {
      await using cluster = await startBusyCluster(name, MARKUP.repeat(500))
      const { token } = (await (await fetchApi(cluster.agent, 'read-only-token', { method: 'POST' })).json()) as {
        token: string
      }
      await using page = await browser.newPage()
      const leaks: string[] = []
      page.on('dialog', () => leaks.push('a script has run'))
      page.on('response', (response) => response.status() === 403 && leaks.push(`refused: ${response.url()}`))
      page.on(
        'request',
        (request) =>
          ((request.url().includes(token) && !request.isNavigationRequest()) || request.headers()['referer']) &&
          leaks.push(request.url()),
      )
      await openDashboard(page, { httpAddress: cluster.agent.httpAddress, token })
      await page.getByText('Read-only token').waitFor()
      for (const screen of cluster.screens) {
        await page.evaluate(
          (hash) => new Promise((resolve) => ((location.hash = hash), setTimeout(resolve))),
          `#/${screen}`,
        )
        await page.waitForFunction(() => !document.body.innerText.includes('Loading…'))
        expect([screen, await page.locator('main :is(img, script, a:not([href^="#/"]))').count()]).toEqual([screen, 0])
        expect(await page.locator('main').innerText()).not.toContain('could not be shown')
        const actions =
          /^(?:Check again|Send a test message|Quarantine|Exempt|Start tail|Publish|Edit|Delete|End session)$/
        expect([screen, await page.getByRole('button', { name: actions, disabled: false }).count()]).toEqual([
          screen,
          0,
        ])
      }
      expect(
        await page.evaluate(() => JSON.stringify([location.href, sessionStorage, localStorage, document.cookie])),
      ).not.toContain(token)
      expect(await page.evaluate(() => Object.keys(Object.prototype))).toEqual([])
      expect(leaks).toEqual([])
    },
  )

  it('cannot be framed, or be used for a request, by a page of another origin', async () => {
    await using agents = await startAgents(2, { acl: { openLoopback: true } })
    const target = `http://${agents[0].httpAddress}`
    await using page = await browser.newPage()
    await page.goto(`http://${agents[1]?.httpAddress}/v1/catalog/nodes`)
    const forged = page.waitForResponse(`${target}/v1/catalog/services`)
    const framed = page.waitForEvent('console', (message) => message.text().includes('frame-ancestors'))
    await page.evaluate((url) => {
      document.body.append(Object.assign(document.createElement('iframe'), { src: `${url}/ui/` }))
      document.body.append(Object.assign(document.createElement('iframe'), { src: `${url}/v1/catalog/services` }))
    }, target)
    expect((await forged).status()).toBe(403)
    await framed
  })
})
