import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { runLab } from '../support/run-cli.ts'
import { sharedBrowser } from './shared-browser.ts'

const browser = await sharedBrowser()

it.each(['study run flash-sale --small', 'experiment run infect-and-die pull-survival --scale 0.01 --workers 1'])(
  'the report of "%s" fits a phone, and its charts stay readable',
  async (command) => {
    const folder = mkdtempSync(join(tmpdir(), 'hearsay-report-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    await runLab([...command.split(' '), '--report', folder])
    const report = readdirSync(folder).find((name) => name.endsWith('.html')) ?? ''
    await using page = await browser.newPage({ viewport: { width: 375, height: 740 } })
    await page.setContent(readFileSync(join(folder, report), 'utf8'))
    const { tooWide, scales } = await page.evaluate(() => ({
      tooWide: [...document.querySelectorAll('html, .chart, .wide')]
        .filter(({ scrollWidth, clientWidth }) => scrollWidth > clientWidth)
        .map(({ tagName, className }) => `${tagName}.${className}`),
      scales: [...document.querySelectorAll('svg')]
        .filter((chart) => chart.checkVisibility())
        .map((chart) => chart.clientWidth / chart.viewBox.baseVal.width),
    }))
    expect(tooWide).toEqual([])
    expect(scales).not.toEqual([])
    expect(Math.min(...scales)).toBeGreaterThan(0.9)
  },
)
