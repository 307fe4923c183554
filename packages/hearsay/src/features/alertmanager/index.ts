import { badOption } from 'hearsay-common'
import type { Plugin } from '../../node/plugin.ts'
import { Alertmanager } from './alertmanager.ts'

export type * from './alertmanager-api.ts'
export type { Alertmanager } from './alertmanager.ts'
export { decodeTransportFrame, encodeTransportFrame, FRAME_HEADER_BYTES } from './protocol/codec/transport-frame.ts'

/** The API that {@link alertmanager} adds to a node. */
export interface AlertmanagerApi {
  /** The cluster's Alertmanager silences and notification log. */
  readonly alertmanager: Alertmanager
}

/**
 * Adds `node.alertmanager`, which replicates the silences and the notification log of an Alertmanager cluster. The
 * node's dialect must be `alertmanager`. Otherwise, creating the node fails with `ERR_BAD_OPTION`.
 *
 * @example
 * const node = await createNode({ dialect: 'alertmanager', plugins: [alertmanager()], bind: '127.0.0.1:9095' })
 * console.log(node.alertmanager.silences())
 */
export function alertmanager(): Plugin<AlertmanagerApi> {
  return {
    name: 'alertmanager',
    setup(context) {
      if (context.settings.dialect !== 'alertmanager')
        throw badOption("the alertmanager plugin needs the option dialect: 'alertmanager'")
      return { alertmanager: new Alertmanager(context) }
    },
  }
}
