import { utf8Length } from 'hearsay-common'
import type { Message } from 'hearsay/core'
import type { DeltaGroup, ScuttlebuttMessage } from '../../protocols/scuttlebutt/messages.ts'

/**
 * Returns the size of a Scuttlebutt message in a plain binary encoding. Addresses are IPv4. Instance ids take 8 bytes.
 * Versions, checksums and rates take 4 bytes. Lengths and counts take 2 bytes.
 */
export function scuttlebuttSize(message: Message): number {
  const parts = message as Partial<Extract<ScuttlebuttMessage, { lines: unknown }> & { groups: readonly DeltaGroup[] }>
  if (parts.lines !== undefined)
    return TAG + COUNT + 2 * RATE + parts.lines.length * (ADDRESS + INSTANCE + VERSION + CHECKSUM)
  return (parts.groups ?? []).reduce((sum, group) => sum + groupSize(group), TAG + COUNT + RATE)
}

function groupSize({ updates }: DeltaGroup): number {
  let size = ADDRESS + INSTANCE + VERSION + COUNT
  for (const { key, value } of updates) size += VERSION + COUNT + utf8Length(key) + COUNT + value.length
  return size
}

const TAG = 1
const COUNT = 2
const RATE = 4
const ADDRESS = 6
const INSTANCE = 8
const VERSION = 4
const CHECKSUM = 4
