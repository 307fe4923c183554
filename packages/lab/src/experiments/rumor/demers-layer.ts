import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import {
  DEMERS_MIXED,
  DEMERS_MIXED_K,
  DEMERS_NODES,
  DEMERS_SOURCE,
  DEMERS_TABLES,
  type DemersErrors,
  demersClaims,
  demersLaw,
  describeRow,
} from '../spreading/demers-tables.ts'
import { fourStandardErrors, meanOfRuns, RumorRepeater, type RumorSeries } from './repeat-rumors.ts'

/**
 * The number of runs, and the standard deviation of each result across runs. The deviations were estimated with the
 * `population` model.
 */
interface Deviations {
  readonly residue: number
  readonly traffic: number
  readonly tAve: number
  readonly tLast: number
  readonly runs: number
}

function deviations(figures: string, runs = 100): Deviations {
  const [residue, traffic, tAve, tLast] = figures.split(' ').map(Number) as [number, number, number, number]
  return { residue, traffic, tAve, tLast, runs }
}

/**
 * The standard deviations and the number of runs for each table row in Demers et al. A row needs more runs if its rumor
 * reaches almost every site.
 */
const DEVIATIONS: Readonly<Record<string, Deviations>> = {
  't1-k1': deviations('.0158 .0367 .152 1.27'),
  't1-k2': deviations('.0064 .0339 .090 1.13'),
  't1-k3': deviations('.0034 .0349 .084 1.16'),
  't1-k4': deviations('.00191 .0367 .085 1.13'),
  't1-k5': deviations('.00114 .0397 .084 1.23'),
  't2-k1': deviations('.0201 .0201 10.1 20.1', 800),
  't2-k2': deviations('.0461 .110 2.05 4.59', 150),
  't2-k3': deviations('.0100 .0937 1.17 4.03', 150),
  't2-k4': deviations('.00515 .119 .884 4.85', 150),
  't2-k5': deviations('.00292 .150 .735 5.87', 150),
  't3-k1': deviations('.00646 .0367 1.25 2.01'),
  't3-k2': deviations('.00077 .0365 1.24 1.81', 150),
  't3-k3': deviations('.0000682 .0414 1.24 1.36', 150),
  'push-feedback-coin-k2': deviations('.00794 .0588 .124 2.31'),
  'push-blind-counter-k2': deviations('.0162 .0324 .242 2.35'),
}

/** Reproduces tables 1 to 3 of Demers et al. with the production rumor layer. */
export const demersLayer: Experiment = {
  id: 'rumor-layer-demers',
  title: 'Rumor mongering with the production layer: residue and traffic',
  source: DEMERS_SOURCE,
  seconds: 90,
  parameters: {
    sites: DEMERS_NODES,
    layer: 'packages/extras/src/rumor/protocol, options evaluateAt "cycle-start", phase "in-step", bodies "at-once"',
    network: 'latencies of 5 to 20 % of a cycle, so that every contact completes within its cycle',
    traffic: 'rumor transmissions in requests and responses per site, not counting empty pulls',
    runs: '100 to 150; 800 for blind, coin, k = 1',
    bands: 'those of 2,000 runs of the model, or four standard errors of these runs if that is wider',
  },
  claims: [
    ...DEMERS_TABLES.flatMap((table) =>
      table.rows.flatMap((entry) => demersClaims(table, entry, errorsOf(`${table.id}-k${entry.k}`, entry.residue))),
    ),
    ...DEMERS_MIXED.map(({ id }) => `${id}-k${DEMERS_MIXED_K}`).map((id) => demersLaw(id, errorsOf(id, '.1').law)),
    payloadsClaim('t1-k2'),
    payloadsClaim('t3-k2'),
  ],
  run,
}

function errorsOf(id: string, residue: string): DemersErrors {
  const one = DEVIATIONS[id] as Deviations
  return {
    residue: fourStandardErrors(one.residue, one.runs),
    traffic: fourStandardErrors(one.traffic, one.runs),
    tAve: fourStandardErrors(one.tAve, one.runs),
    tLast: fourStandardErrors(one.tLast, one.runs),
    law: fourStandardErrors(one.residue / Number(residue), one.runs),
  }
}

/** Creates the claim that each site receives the payload only once. */
function payloadsClaim(id: string): Claim {
  return {
    id: `${id}-payloads`,
    text: `Beyond the paper: ${describeRow(id)}, with payloads on request: payloads sent per informed site other than the origin`,
    measure: `${id}-payloads`,
    published: 1,
    provenance: 'pilot',
    band: { min: 1, max: 1 },
  }
}

async function run(context: RunContext): Promise<Measurements> {
  const rows = seriesOfAll()
  const repeater = new RumorRepeater(context, rows.length + 2)
  const all: Record<string, Measurement> = {}
  for (const [id, series] of rows) Object.assign(all, await measureRow(repeater, id, series))
  for (const id of ['t1-k2', 't3-k2']) {
    const [, series] = rows.find(([one]) => one === id) as [string, RumorSeries]
    all[`${id}-payloads`] = await measurePayloads(repeater, series)
  }
  return all
}

function seriesOfAll(): [id: string, series: RumorSeries][] {
  const tables = DEMERS_TABLES.flatMap(({ id, mode, kind, rows }) =>
    rows.map(({ k }): [string, RumorSeries] => [`${id}-k${k}`, seriesOf(`${id}-k${k}`, { mode, stop: kind, k })]),
  )
  const mixed = DEMERS_MIXED.map(({ id, kind }): [string, RumorSeries] => {
    const key = `${id}-k${DEMERS_MIXED_K}`
    return [key, seriesOf(key, { mode: 'push', stop: kind, k: DEMERS_MIXED_K })]
  })
  return [...tables, ...mixed]
}

function seriesOf(id: string, options: RumorSeries['plan']['options']): RumorSeries {
  const { runs } = DEVIATIONS[id] as Deviations
  return { plan: { nodes: DEMERS_NODES, options: { ...options, bodies: 'at-once' } }, runs }
}

async function measureRow(repeater: RumorRepeater, id: string, series: RumorSeries): Promise<Measurements> {
  const runs = await repeater.run(series)
  const residue = meanOfRuns(runs, ({ missed }) => missed / DEMERS_NODES)
  const traffic = meanOfRuns(runs, ({ transmissions }) => transmissions / DEMERS_NODES)
  const minResidue = 1 / (DEMERS_NODES * runs.length) // a few runs may all reach every site, and ln 0 is undefined
  return {
    [`${id}-residue`]: residue,
    [`${id}-traffic`]: traffic,
    [`${id}-t-last`]: meanOfRuns(runs, ({ tLast }) => tLast),
    [`${id}-t-ave`]: meanOfRuns(runs, ({ tAve }) => tAve),
    [`${id}-law`]: { value: Math.log(Math.max(residue.value, minResidue)) + traffic.value, n: runs.length },
  }
}

async function measurePayloads(repeater: RumorRepeater, { plan }: RumorSeries): Promise<Measurement> {
  const onRequest = { ...plan, options: { ...plan.options, bodies: 'on-request' as const } }
  const runs = await repeater.run({ plan: onRequest, runs: 10 })
  return meanOfRuns(runs, ({ bodies, missed }) => bodies / (DEMERS_NODES - 1 - missed))
}
