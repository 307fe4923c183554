import { record, TEXT, UINT } from '../../../../core/fields.ts'
import type { Protocol } from '../../../../core/protocol.ts'
import type { ResumedEvent } from './events.ts'
import { FLOW_TAGS, type Pause } from './messages.ts'

/** The wire protocol of `TopicFlowControl`. */
export const FLOW_PROTOCOL: Protocol<Pause, ResumedEvent> = {
  name: 'flow',
  id: 5,
  version: 1,
  tags: FLOW_TAGS,
  codecs: {
    [FLOW_TAGS.pause]: record({ topic: TEXT, forMs: UINT }),
  },
  trafficClass: () => 'control',
}
