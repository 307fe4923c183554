import { record, UINT } from '../../../../core/fields.ts'
import type { Protocol } from '../../../../core/protocol.ts'
import type { AccrualEvent } from './events.ts'
import { type Heartbeat, HEARTBEAT_TAGS } from './messages.ts'

/** The wire protocol of `Heartbeats`. */
export const HEARTBEAT_PROTOCOL: Protocol<Heartbeat, AccrualEvent> = {
  name: 'heartbeat',
  id: 1,
  bypassesQuarantine: true,
  version: 1,
  tags: HEARTBEAT_TAGS,
  codecs: {
    [HEARTBEAT_TAGS.heartbeat]: record({ instanceId: UINT, sequence: UINT }),
  },
  trafficClass: () => 'control',
}
