/** How to send a user event. */
export interface SendOptions {
  /** Whether receivers may merge it with other events of its name. Default false. */
  readonly coalesce?: boolean
}
