import type { Plugin } from '../../node/plugin.ts'
import { Alertmanager } from './alertmanager.ts'

export type * from './alertmanager-api.ts'
export type { Alertmanager } from './alertmanager.ts'
export type { MatcherOperator, SilenceMatcher } from './protocol/codec/silence.ts'
export { decodeTransportFrame, encodeTransportFrame, FRAME_HEADER_BYTES } from './protocol/codec/transport-frame.ts'

/** What {@link alertmanager} adds to a node. */
export interface AlertmanagerApi {
  /** The cluster's Alertmanager silences and notification log. Undefined unless the dialect is `alertmanager`. */
  readonly alertmanager: Alertmanager | undefined
}

/**
 * The default plugin that replicates the state of an Alertmanager cluster. It does nothing in other dialects.
 */
export function alertmanager(): Plugin<AlertmanagerApi> {
  return {
    name: 'alertmanager',
    setup: (context) => ({
      alertmanager: context.settings.dialect === 'alertmanager' ? new Alertmanager(context) : undefined,
    }),
  }
}
