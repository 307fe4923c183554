/** Options for `node.sendEvent()`. */
export interface SendOptions {
  /** Whether receivers may drop this event in favor of a later one with the same name. Default: `false`. */
  readonly coalesce?: boolean
}
