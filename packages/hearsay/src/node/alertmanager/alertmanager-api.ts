import type { SilenceMatcher } from '../../codec/index.ts'

/** A silence of an Alertmanager cluster: alerts whose labels fit are not notified. Times are ms since 1970. */
export interface Silence {
  readonly id: string
  /** By this node's clock. An expired one is kept for some days, five unless the Alertmanagers say otherwise. */
  readonly status: 'active' | 'pending' | 'expired'
  readonly matchers: readonly SilenceMatcher[]
  readonly startsAt: number
  readonly endsAt: number
  readonly updatedAt: number
  readonly createdBy: string
  readonly comment: string
}

/** What an Alertmanager has notified last of one group of alerts, through one receiver. */
export interface AlertNotification {
  /** "name/integration/index". */
  readonly receiver: string
  /** The route, and the labels that the alerts have in common: `{}:{alertname="Down"}`. */
  readonly group: string
  /** Ms since 1970. */
  readonly notifiedAt: number
  /** How many alerts it told of as firing. */
  readonly firing: number
  readonly resolved: number
}

/** State of an Alertmanager cluster as it travels. */
export interface StateData {
  /** `sil` for silences, `nfl` for the notification log; others are kept without being read. */
  readonly key: string
  /** For the two keys: messages in a row, each behind its length. An Alertmanager's files in its storage path are the same. */
  readonly data: Uint8Array
}
