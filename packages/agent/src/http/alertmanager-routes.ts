import type { FastifyInstance } from 'fastify'
import type { AlertNotification, Silence } from '../../../hearsay/src/node/alertmanager/alertmanager-api.ts'
import type { Alertmanager } from '../../../hearsay/src/node/alertmanager/alertmanager.ts'
import { HearsayError } from '../../../hearsay/src/node/errors.ts'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import { SCHEMA, type Versioned } from './shapes.ts'

/** `GET alertmanager/silences`. */
export interface SilencesAnswer extends Versioned {
  readonly silences: readonly Silence[]
}

/** `GET alertmanager/alerts`. */
export interface AlertsAnswer extends Versioned {
  readonly alerts: readonly AlertNotification[]
}

/** What the Alertmanagers have in common with whom the agent is in a cluster. */
export function addAlertmanagerRoutes(http: FastifyInstance, node: HearsayNode): void {
  http.get(
    '/v1/hearsay/alertmanager/silences',
    (): SilencesAnswer => ({ schema: SCHEMA, silences: among(node).silences() }),
  )
  http.get(
    '/v1/hearsay/alertmanager/alerts',
    (): AlertsAnswer => ({ schema: SCHEMA, alerts: among(node).notifications() }),
  )
}

function among({ alertmanager }: HearsayNode): Alertmanager {
  if (alertmanager !== undefined) return alertmanager
  throw new HearsayError('ERR_UNSUPPORTED', 'the agent is among no Alertmanagers: give it the dialect alertmanager')
}
