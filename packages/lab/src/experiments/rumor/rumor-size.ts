import { RUMOR_TAGS, type RumorMessage } from 'hearsay-extras/unstable'

/** Returns the approximate size of a rumor message in bytes. */
export function rumorSize(message: RumorMessage): number {
  if (message.tag === RUMOR_TAGS.feedback) {
    return HEADER_BYTES + ID_BYTES * (message.needed.length + message.redundant.length + message.requested.length)
  }
  return message.rumors.reduce((sum, { payload }) => sum + ID_BYTES + 5 + (payload?.length ?? 0), HEADER_BYTES)
}

const HEADER_BYTES = 8
const ID_BYTES = 9
