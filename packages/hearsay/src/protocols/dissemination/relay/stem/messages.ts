import type { Message } from '../../../../core/message.ts'
import type { RELAY_TAGS } from '../../../../core/tags.ts'

/** A message in its stem phase. It reveals neither its origin nor its hop count. */
export interface Stem extends Message {
  readonly tag: typeof RELAY_TAGS.stem
  /** A salt followed by the payload. */
  readonly body: Uint8Array
}
