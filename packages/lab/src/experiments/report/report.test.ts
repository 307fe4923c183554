import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { Claim, Experiment, Measurements } from '../experiment.ts'
import { type ExperimentRun, runExperiments } from '../run.ts'
import { figureChart, standalone } from './charts.ts'
import { html } from './markup.ts'
import { reportPage } from './report-page.ts'

const AT = new Date(Date.UTC(2030, 0, 2, 3, 4))
const EVIL = '<img src=x onerror="alert(1)">&\'"</style><script>'

function claimOf(overrides: Partial<Claim>): Claim {
  return {
    id: 'c',
    text: 'x is 2',
    measure: 'x',
    published: 2,
    provenance: 'source',
    band: { min: 1, max: 3 },
    ...overrides,
  }
}

function experimentOf(
  overrides: Partial<Experiment>,
  measured: Measurements = { x: { value: 2, low: 1.5, high: 2.5, n: 9 } },
): Experiment {
  return {
    id: 'e',
    title: 'A title',
    source: 'A source',
    seconds: 1,
    parameters: { members: 10 },
    claims: [claimOf({})],
    run: () => Promise.resolve(measured),
    ...overrides,
  }
}

function runOf(...experiments: Experiment[]): Promise<ExperimentRun> {
  return runExperiments(experiments, { seed: 3, scale: 1, runs: 1, signal: new AbortController().signal })
}

describe('the report', () => {
  it('shows the setup, source, claim, values and verdict', async () => {
    const page = reportPage(await runOf(experimentOf({})), AT)
    for (const part of [
      'A title',
      'A source',
      'members',
      'x is 2',
      '1.5 to 2.5',
      '1 to 3',
      'passes',
      'seed 3',
      '2030-01-02 03:04',
    ]) {
      expect(page).toContain(part)
    }
  })

  it('counts passing, failing and other claims, and shows errors', async () => {
    const claims = [claimOf({}), claimOf({ id: 'no', band: { max: 1 } }), claimOf({ id: 'm', provenance: 'memory' })]
    const failed = experimentOf({ id: 'broken', run: () => Promise.reject(new Error('out of luck')) })
    const page = reportPage(await runOf(experimentOf({ claims }), failed), AT)
    expect(page).toContain('Published figures: 1 of 2 pass')
    expect(page).toContain('Figures without a checked source: 1 of 1 met')
    expect(page).toContain('The experiment failed: out of luck')
  })

  it('never adds regression guards to the reproduced results', async () => {
    const guard = claimOf({ provenance: 'pilot' })
    const experiment = experimentOf({ claims: [claimOf({}), guard, guard, { ...guard, informative: 'why' }] })
    const page = reportPage(await runOf(experiment, experiment), AT)
    const ofEach = ['Published figures: 1 of 1 pass', 'Regression guards: 2 of 2 pass, 1 undecided']
    expect(page.match(/\w[\w ]+: \d+ of \d+ pass[^<]*/g)).toEqual([
      'Published figures: 2 of 2 pass',
      'Regression guards: 4 of 4 pass, 2 undecided',
      ...ofEach,
      ...ofEach,
    ])
  })

  it('keeps claims apart by what their result shows', async () => {
    const provenances = ['unsourced', 'pilot', 'formula', 'source', 'guarantee'] as const
    const claims = provenances.map((provenance) => claimOf({ id: provenance, provenance }))
    const page = reportPage(await runOf(experimentOf({ claims })), AT)
    expect([...page.matchAll(/<h3>([^<]+)[^]*?<p title="(\w+)/g)].map((match) => match.slice(1))).toEqual([
      ['Guarantees', 'guarantee'],
      ['Published figures', 'source'],
      ['Formulas', 'formula'],
      ['Regression guards', 'pilot'],
      ['Figures without a checked source', 'unsourced'],
    ])
  })

  it('escapes all text from experiments', async () => {
    const claims = [claimOf({ id: EVIL, text: EVIL, unit: EVIL, informative: EVIL }), claimOf({ id: `2${EVIL}` })]
    const figures = [
      { title: EVIL, xLabel: EVIL, yLabel: EVIL, series: [{ label: EVIL, points: [{ x: 1, measure: 'x' }] }] },
    ]
    const parameters = { [EVIL]: EVIL }
    const evil = experimentOf({ id: EVIL, title: EVIL, source: EVIL, parameters, claims, figures })
    const failed = experimentOf({ run: () => Promise.reject(new Error(EVIL)) })
    const page = reportPage(await runOf(evil, failed), AT)
    expect(page).not.toContain('<img')
    expect(page).not.toContain('<script')
    expect(page.match(/<\/style>/g)).toHaveLength(1)
    expect(page.split('&lt;img').length).toBeGreaterThan(12)
  })

  it('loads no external resources, and forbids them', async () => {
    const page = reportPage(await runOf(experimentOf({})), AT)
    expect(page).not.toMatch(/https?:|\bsrc=|@import|<link|<script/)
    expect(page).toContain("default-src 'none'")
  })

  it('gives each plot a description, with unique ids', async () => {
    const figures = [
      {
        title: 'f',
        xLabel: 'x',
        yLabel: 'y',
        isLogarithmic: true,
        series: [
          {
            label: 'l',
            points: [
              { x: 1, measure: 'x' },
              { x: 2, value: 0 },
            ],
          },
        ],
      },
    ]
    const page = reportPage(await runOf(experimentOf({ figures, claims: [claimOf({}), claimOf({ id: 'd' })] })), AT)
    expect(page.match(/role="img" aria-label="[^"]+"><svg/g)).toHaveLength(2)
    const ids = [...page.matchAll(/ id="([^"]+)"/g)].map(([, id]) => id)
    expect(new Set(ids).size).toBe(ids.length)
    expect(page).not.toMatch(/NaN|Infinity|undefined/)
  })

  it('plots any finite value', async () => {
    const finite = fc.double({ min: -1e12, max: 1e12, noNaN: true })
    const some = fc.option(finite, { nil: undefined })
    await fc.assert(
      fc.asyncProperty(finite, some, some, some, async (value, published, min, max) => {
        const band = { ...(min === undefined ? {} : { min }), ...(max === undefined ? {} : { max }) }
        const { published: _, ...claim } = claimOf({ band })
        const claims = [published === undefined ? claim : { ...claim, published }, claimOf({ id: 'd' })]
        const page = reportPage(await runOf(experimentOf({ claims }, { x: { value } })), AT)
        expect(page).not.toMatch(/NaN|Infinity|undefined/)
      }),
      { numRuns: 20 },
    )
  })
})

describe('a plot of non-finite values', () => {
  it('has no invalid coordinates', async () => {
    const measured = {
      x: { value: Number.NaN, low: Number.NaN, high: Number.NaN, n: 1 },
      y: { value: 2, low: Number.NEGATIVE_INFINITY, high: Number.POSITIVE_INFINITY },
      z: { value: Number.POSITIVE_INFINITY },
    }
    const claims = ['x', 'y', 'z'].map((measure) => claimOf({ id: measure, measure, band: {} }))
    const points = ['x', 'y', 'z'].map((measure, x) => ({ x, measure }))
    const figure = { title: 'f', xLabel: 'x', yLabel: 'y', series: [{ label: 'l', points }] }
    const figures = [figure, { ...figure, isLogarithmic: true }]
    const page = reportPage(await runOf(experimentOf({ claims, figures }, measured)), AT)
    expect(page).not.toMatch(/ (?:[xy][12]?|c[xy]|d|width)="[^"]*(?:NaN|Infinity|undefined)/)
  })
})

describe('markup', () => {
  it('escapes interpolated values exactly once', () => {
    expect(html`<b title="${'"'}">${html`<i>${'<&>'}</i>`}${[1, 'x']}${undefined}</b>`.text).toBe(
      '<b title="&quot;"><i>&lt;&amp;&gt;</i>1x</b>',
    )
  })
})

describe('a chart', () => {
  it('draws categories as labeled bars, and has fixed colors as a file', () => {
    const points = [
      { x: 'flooding', value: 1234 },
      { x: 'reconciliation', value: 56 },
    ]
    const figure = { title: 'Traffic', xLabel: '', yLabel: 'bytes', series: [{ label: 'l', points }] }
    const svg = standalone(figureChart(figure, {}))
    for (const text of ['Traffic', 'flooding', 'reconciliation', '1230', '56']) expect(svg).toContain(`>${text}<`)
    expect(svg).not.toContain('var(')
  })
})
