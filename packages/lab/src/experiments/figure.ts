import type { Measurement, Measurements } from './measurement.ts'

/** A point on a curve. It is either a computed value or a reference to a measurement. */
export interface FigurePoint {
  /** A number for a line chart, or a category for a bar chart. A figure cannot mix numbers and categories. */
  readonly x: number | string
  /** The name of a measurement. */
  readonly measure?: string
  /** The value, if it is computed rather than measured. */
  readonly value?: number
}

/** A curve and its legend label. */
export interface FigureSeries {
  readonly label: string
  readonly points: readonly FigurePoint[]
}

/** A plot in the report that compares measurements with theoretical or published values. */
export interface Figure {
  readonly title: string
  readonly xLabel: string
  readonly yLabel: string
  /** Whether the y axis is logarithmic. If so, values of 0 or less appear in the table but not in the plot. */
  readonly isLogarithmic?: boolean
  readonly series: readonly FigureSeries[]
}

/** Returns the value of a figure's point. @throws Error if the point refers to a measurement that was not taken */
export function measurementOf({ measure, value }: FigurePoint, measurements: Measurements): Measurement {
  const measured = value === undefined ? measurements[measure ?? ''] : { value }
  if (measured === undefined) throw new Error(`a figure shows "${measure ?? ''}", which was not measured`)
  return measured
}
