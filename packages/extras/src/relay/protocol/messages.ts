import { ANNOUNCE_TAGS } from './announce/messages.ts'
import { BATCH_TAGS } from './batch/messages.ts'
import { STEM_TAGS } from './stem/messages.ts'

/** The tags of all relay protocols. */
export const RELAY_TAGS: typeof ANNOUNCE_TAGS & typeof BATCH_TAGS & typeof STEM_TAGS = {
  ...ANNOUNCE_TAGS,
  ...BATCH_TAGS,
  ...STEM_TAGS,
}
