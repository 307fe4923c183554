import type { SpreadMode, StopRule } from '../../population/index.ts'
import type { Claim } from '../experiment.ts'

/** The citation for the experiments based on Demers et al. */
export const DEMERS_SOURCE =
  'Demers, Greene, Hauser, Irish, Larson, Shenker, Sturgis, Swinehart, Terry: Epidemic algorithms for replicated database maintenance, PODC 1987 (Xerox PARC CSL-89-1), section 1.4, tables 1-3'

/** The number of sites. It is the same in all three tables. */
export const DEMERS_NODES = 1000

/** A table row, with its figures as printed in the paper. */
export interface DemersRow {
  readonly k: number
  readonly residue: string
  readonly traffic: string
  readonly tAve: string
  readonly tLast: string
  readonly runs: number
}

/** A table from the paper. */
export interface DemersTable {
  readonly id: string
  readonly name: string
  readonly mode: SpreadMode
  readonly kind: Extract<StopRule, { k: number }>['kind']
  readonly rows: readonly DemersRow[]
  /** The minimum tolerance for t_last, in cycles. */
  readonly tLastBand: number
}

/** Parses a row whose figures are separated by spaces, in the paper's column order. */
function row(figures: string, runs = 2000): DemersRow {
  const [k, residue, traffic, tAve, tLast] = figures.split(' ') as [string, string, string, string, string]
  return { k: Number(k), residue, traffic, tAve, tLast, runs }
}

/** Tables 1 to 3 of Demers et al. Rows with a higher variance get more runs. */
export const DEMERS_TABLES: readonly DemersTable[] = [
  {
    id: 't1',
    name: 'push, feedback, counter',
    mode: 'push',
    kind: 'feedback-counter',
    tLastBand: 0.3,
    rows: [
      row('1 .18 1.7 11.0 16.8'),
      row('2 .037 3.3 12.1 16.9'),
      row('3 .011 4.5 12.5 17.4'),
      row('4 .0036 5.6 12.7 17.5'),
      row('5 .0012 6.7 12.8 17.7'),
    ],
  },
  {
    id: 't2',
    name: 'push, blind, coin',
    mode: 'push',
    kind: 'blind-coin',
    tLastBand: 1.5,
    rows: [
      row('1 .96 .04 19 38', 20_000),
      row('2 .20 1.6 17 33'),
      row('3 .060 2.8 15 32'),
      row('4 .021 3.9 14.1 32'),
      row('5 .008 4.9 13.8 32'),
    ],
  },
  {
    id: 't3',
    name: 'pull, feedback, counter',
    mode: 'pull',
    kind: 'feedback-counter',
    tLastBand: 0.3,
    rows: [row('1 .031 2.7 9.97 17.6'), row('2 .00058 4.5 10.07 15.4', 4000), row('3 .0000040 6.1 10.08 14.0', 30_000)],
  },
]

/** Two stopping rules that the paper mentions without giving a table of results. */
export const DEMERS_MIXED = [
  { id: 'push-feedback-coin', kind: 'feedback-coin' },
  { id: 'push-blind-counter', kind: 'blind-counter' },
] as const
/** The k used for {@link DEMERS_MIXED}. */
export const DEMERS_MIXED_K = 2

/**
 * Tolerances for an experiment with few runs. Each tolerance is four standard errors or the default tolerance,
 * whichever is larger.
 */
export interface DemersErrors {
  readonly residue: number
  readonly traffic: number
  readonly tAve: number
  readonly tLast: number
  /** The tolerance for the law s = e^-m, measured as |ln s + m|. Here s is the residue and m is the traffic. */
  readonly law: number
}

const NO_ERRORS: DemersErrors = { residue: 0, traffic: 0, tAve: 0, tLast: 0, law: 0 }

/** Puts the id of a row, such as `t1-k2`, in words. */
export function describeRow(id: string): string {
  const [prefix = '', k] = id.split('-k')
  const name = DEMERS_TABLES.find((table) => table.id === prefix)?.name ?? prefix.replaceAll('-', ', ')
  return name.endsWith('coin') ? `${name} with odds of 1 in ${k}` : `${name} limit ${k}`
}

/** Returns the claims for one table row. */
export function demersClaims(table: DemersTable, entry: DemersRow, errors: DemersErrors = NO_ERRORS): Claim[] {
  const id = `${table.id}-k${entry.k}`
  const text = describeRow(id)
  const { residue, traffic, tAve, tLast } = entry
  const claims = [
    claim({
      id: `${id}-residue`,
      text: `${text}: share of sites missed (residue)`,
      figure: residue,
      tolerance: Math.max(errors.residue, residueBand(Number(residue))),
    }),
    claim({
      id: `${id}-traffic`,
      text: `${text}: updates sent per site`,
      figure: traffic,
      tolerance: Math.max(errors.traffic, 0.02 * Number(traffic)),
    }),
    claim({
      id: `${id}-t-last`,
      text: `${text}: last receipt`,
      figure: tLast,
      tolerance: Math.max(errors.tLast, table.tLastBand),
      unit: 'cycles',
    }),
    {
      ...claim({
        id: `${id}-t-ave`,
        text: `${text}: mean receipt`,
        figure: tAve,
        tolerance: Math.max(errors.tAve, 0.3),
        unit: 'cycles',
      }),
      ...meanCaveat(table),
    },
  ]
  return table.mode === 'push' ? [...claims, demersLaw(id, errors.law)] : claims
}

function meanCaveat({ mode }: DemersTable): { informative?: string } {
  if (mode === 'pull') return {}
  return {
    informative:
      'the paper’s stated definition (cycles from injection to receipt) does not reproduce these means, although it reproduces t_last and table 3',
  }
}

/**
 * A number as printed in the paper, and its tolerance. A measured result may differ from the number by the tolerance
 * plus the paper's rounding error.
 */
interface PrintedFigure {
  readonly id: string
  readonly text: string
  readonly figure: string
  readonly tolerance: number
  readonly unit?: string
}

function claim({ id, text, figure, tolerance, unit }: PrintedFigure): Claim {
  const published = Number(figure)
  const margin = tolerance + rounding(figure)
  const band = { min: published - margin, max: published + margin }
  return { id, text, measure: id, published, provenance: 'source', band, ...(unit === undefined ? {} : { unit }) }
}

/** Returns the largest rounding error of a printed number, which is half a unit in its last digit. */
function rounding(figure: string): number {
  const decimals = figure.split('.')[1]?.length ?? 0
  return 0.5 * Number(`1e-${decimals}`)
}

/**
 * Returns the tolerance for a residue. The residue is the fraction of sites that a rumor misses. Small residues are
 * noisier, so their relative tolerance is larger.
 */
function residueBand(residue: number): number {
  if (residue >= 0.01) return 0.06 * residue
  return (residue >= 1e-4 ? 0.12 : 0.4) * residue
}

/**
 * Returns the claim that the fraction of missed sites is e^-m, where m is the number of pushes per site. This law holds
 * for any stopping rule.
 */
export function demersLaw(id: string, error = 0): Claim {
  const margin = Math.max(0.05, error)
  return {
    id: `${id}-law`,
    text: `${describeRow(id)}: deviation from the law that the missed share is e^-traffic`,
    measure: `${id}-law`,
    published: 0,
    provenance: 'source',
    band: { min: -margin, max: margin },
  }
}
