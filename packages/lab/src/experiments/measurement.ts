/** A measured value and its uncertainty. */
export interface Measurement {
  readonly value: number
  /** The lower end of the 95 % confidence interval. Absent for deterministic values. */
  readonly low?: number
  readonly high?: number
  /** The number of independent samples. */
  readonly n?: number
  /** Present if the value is a minimum or a maximum instead of a mean. Claims about hard limits use such values. */
  readonly extreme?: 'min' | 'max'
}

/** All measurements of a run, by name. Claims refer to these names. */
export type Measurements = Readonly<Record<string, Measurement>>
