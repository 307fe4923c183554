/** The options of `hearsay-lab experiment run`. */
export interface ExperimentRunOptions {
  readonly all?: boolean
  readonly claims?: boolean
  readonly runs: number
  readonly seed: number
  readonly scale: number
  readonly workers?: number
  readonly json?: boolean
  readonly report?: string
}

/** The options of `hearsay-lab claims`. */
export interface ClaimsOptions {
  readonly section?: string
  readonly check?: boolean
  readonly seed: number
  readonly json?: boolean
}
