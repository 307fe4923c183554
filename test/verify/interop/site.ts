import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { auditPage, openBrowser, serveFolder } from '../../browser/browser.ts'
import { blocksOf, treatmentOf } from '../../docs/blocks.ts'
import { markdownBelow } from '../../docs/pages.ts'
import { crawl } from '../../docs/site/crawl.ts'
import { missingPeer } from '../../support/peers.ts'
import { inProject } from '../../support/project.ts'
import { runProgram } from '../../support/run-program.ts'
import type { Check, Report } from '../check.ts'

const BASE = '/docs/hearsay/'
const TIMEOUT_MS = 900_000
const AUDITED = ['', 'first-cluster.html', 'studies/bitcoin.html', 'api/hearsay-testing.html']
const AUDITED_AT_FULL_SIZE = ['rings-and-singletons.html', 'internals/architecture.html', 'reference/http.html']
const DESKTOP_WIDTHS = [1280, 1440, 1536]
const CODE_COLUMNS = 120

/** What users search for, by the page that must be the first result. */
const SEARCHES: Readonly<Record<string, readonly string[]>> = {
  'rings-and-singletons': ['leader election', 'cron', 'consistent hashing'],
  'sessions-and-rate-limits': ['rate limit', 'rate limiting', 'session', 'session store'],
  'sharded-map': ['presence'],
  messages: ['pub/sub', 'pubsub', 'RPC'],
  agent: ['distributed lock', 'health check'],
  'replicated-state': ['feature flags', 'split brain'],
  adapters: ['websocket'],
  membership: ['SWIM'],
  'how-it-works': ['gossip'],
  production: ['graceful shutdown'],
  'api/hearsay-testing': ['virtualNetwork'],
  'api/node': ['node.leave'],
}

/** Builds the documentation site, follows its links, and uses it in Chromium below a base path. */
export const check: Check = {
  name: 'site',
  title: 'the documentation site has no broken link or clipped code, and its search, API reference and playground work',
  smallTimeoutMs: TIMEOUT_MS,
  async run(size, report, signal) {
    const folder = mkdtempSync(join(tmpdir(), 'hearsay-site-'))
    try {
      const args = [inProject('tools/run.mjs'), 'site', '--base', BASE, '--out', folder]
      const { code, stdout, stderr } = await runProgram(process.execPath, args, { timeoutMs: TIMEOUT_MS, signal })
      if (code !== 0) throw new Error(`the site does not build:\n${stdout}${stderr}`)
      checkLinks(folder, report)
      countBlocks(report)

      await using browser = await openBrowser()
      if (browser === undefined) return report.skip(missingPeer('chromium-headless-shell'))
      await using server = await serveFolder(folder, BASE)
      const page = await browser.newPage()
      await checkCodeWidth(page, server.url, folder, report)
      await checkSearchResults(page, server.url, report)
      await useSite(page, server.url, report)
      for (const path of size === 'full' ? [...AUDITED, ...AUDITED_AT_FULL_SIZE] : AUDITED) {
        await open(page, server.url + path)
        for (const finding of await auditPage(page)) report.expect(false, finding)
      }
      report.expect(browser.problems.length === 0, browser.problems.join('\n'))
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  },
}

/** Adds a page with one broken link of each kind. The crawler must find those, and no others. */
function checkLinks(folder: string, report: Report): void {
  const links = ['nowhere.html', 'overview.html#nowhere', '#nowhere', '/overview.html']
  const image = 'https://example.com/image.png'
  const html = [...links, 'overview.html#limits'].map((link) => `<a href="${link}"></a>`).join('')
  writeFileSync(join(folder, 'broken.html'), `${html}<img src="${image}">`)
  const planted = [...links, image].map((link) => `broken.html: ${link}`)

  const { pages, links: count, broken } = crawl(folder, BASE)
  report.figure('pages', pages - 1)
  report.figure('links', count)
  for (const link of planted) report.expect(broken.includes(link), `the crawler missed ${link}`)
  for (const link of new Set(broken)) report.expect(planted.includes(link), `broken link in ${link}`)
}

function countBlocks(report: Report): void {
  const blocks = markdownBelow('.').flatMap((page) => blocksOf(page, readFileSync(inProject(page), 'utf8')))
  const treatments = blocks.map(treatmentOf)
  for (const treatment of new Set(treatments)) {
    report.figure(`code blocks, ${treatment}`, treatments.filter((other) => other === treatment).length)
  }
}

/** At desktop widths, no code block may scroll sideways, and only a line of more than 120 columns may wrap. */
async function checkCodeWidth(page: Page, url: string, folder: string, report: Report): Promise<void> {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.html'))
  const pages = files
    .map((file) => ({ file, html: readFileSync(join(folder, file), 'utf8') }))
    .filter(({ html }) => html.includes('<pre'))
  report.figure('pages with code', pages.length)
  report.expect(pages.length > 0, 'no page has a code block')
  await open(page, url)
  for (const width of DESKTOP_WIDTHS.toReversed()) {
    await page.setViewportSize({ width, height: 800 })
    const findings = await page.evaluate(findClippedCode, { pages, columns: CODE_COLUMNS })
    report.expect(findings.length === 0, `at ${width} px:\n${findings.join('\n')}`)
  }
}

/** Runs in the browser. All pages have the same style sheet, so showing their HTML is enough to lay them out. */
function findClippedCode({ pages, columns }: { pages: { file: string; html: string }[]; columns: number }): string[] {
  return pages.flatMap(({ file, html }) => {
    const { body } = new DOMParser().parseFromString(html, 'text/html')
    document.body.replaceChildren(...body.childNodes)
    const isWrapped = (line: HTMLElement): boolean =>
      (line.textContent ?? '').length <= columns &&
      line.offsetHeight > 1.5 * Number.parseFloat(getComputedStyle(line).lineHeight)
    const clipped = [...document.querySelectorAll('pre')].filter((pre) => pre.scrollWidth > pre.clientWidth)
    // The home page has its example in a narrower column.
    const wrapped = [...document.querySelectorAll<HTMLElement>('.VPDoc pre .line')].filter(isWrapped)
    return [
      ...clipped.map((pre) => `${file} clips ${pre.scrollWidth - pre.clientWidth} px of a code block`),
      ...wrapped.map((line) => `${file} wraps the line ${line.textContent}`),
    ]
  })
}

async function checkSearchResults(page: Page, url: string, report: Report): Promise<void> {
  await open(page, url)
  await page.getByRole('button', { name: 'Search' }).click()
  const first = page.getByRole('listbox').getByRole('link').first()
  for (const [expected, queries] of Object.entries(SEARCHES)) {
    for (const query of queries) {
      await page.getByRole('searchbox').fill(query)
      const found = await first.getAttribute('href')
      report.expect(found?.startsWith(`${BASE}${expected}.html`) === true, `"${query}" finds ${found} first`)
      await page.getByRole('searchbox').clear()
      await first.waitFor({ state: 'detached' })
    }
  }
}

async function useSite(page: Page, url: string, report: Report): Promise<void> {
  await open(page, url)
  await page.locator('.VPHero .tagline').getByText('gossip').waitFor()
  await search(page, 'fencing token', /Singletons/, 'Singletons')
  await search(page, 'createNode', /createNode/, 'hearsay Permalink')
  await page.getByRole('heading', { level: 3 }).first().getByText('createNode()').waitFor()
  await search(page, 'node.leave', /leave/, 'Node methods')
  await search(page, 'virtualNetwork', /hearsay\/testing.*virtualNetwork/, 'hearsay/testing')
  await page.getByRole('heading', { name: /^virtualNetwork\(\)/ }).waitFor()

  await open(page, `${url}api/node.html`)
  await page.getByRole('heading', { name: /^topic\(\)/ }).waitFor()
  await page.getByRole('main').getByRole('link', { name: 'Topic', exact: true }).first().click()
  await page.getByText('A handle for publishing and subscribing to a pub/sub topic').waitFor()

  await open(page, `${url}internals/architecture.html`)
  await page.locator('.diagram svg').getByText('Protocol layers').waitFor()
  await open(page, `${url}studies/bitcoin.html`)
  const plotWidth = await page.locator('main img').evaluate((image: HTMLImageElement) => image.naturalWidth)
  report.expect(plotWidth > 0, 'the plot of a study does not load')

  await open(page, `${url}how-it-works.html`)
  await page.getByRole('img', { name: /^A node pings/ }).click()
  await page.getByRole('heading', { level: 1, name: 'SWIM finds failed nodes' }).waitFor()

  await open(page, url)
  const worker = page.waitForEvent('worker')
  await page.getByRole('link', { name: 'Open the playground' }).click()
  report.expect((await worker).url().startsWith(`${url}playground/`), 'the playground’s worker is outside the site')
  await page.locator('canvas').first().waitFor()
  await page.getByLabel('Screens').getByRole('link', { name: 'Guided tour' }).click()
  await page.getByLabel('Stop', { exact: true }).selectOption('consul')
  await page.getByRole('link', { name: 'full study' }).click()
  await page.getByRole('heading', { level: 1, name: 'LAN and WAN pools' }).waitFor()
}

/** Waits until the page's scripts have taken over its HTML. */
async function open(page: Page, url: string): Promise<void> {
  await page.goto(url)
  await page.locator('#app:has(.VPSwitchAppearance[title^="Switch"])').waitFor()
}

async function search(page: Page, query: string, result: RegExp, title: string): Promise<void> {
  await page.getByRole('button', { name: 'Search' }).click()
  await page.getByRole('searchbox').fill(query)
  await page.getByRole('listbox').getByRole('link', { name: result }).first().click()
  await page.getByRole('heading', { level: 1, name: title }).waitFor()
}
