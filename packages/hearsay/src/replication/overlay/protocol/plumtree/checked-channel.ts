import { OptionError } from 'hearsay-common'
import type { Channel } from '../../../../core/env.ts'

/**
 * The channel used to send messages to neighbors. With a stream or a connection, a failed send also signals to the
 * overlay that the peer is gone.
 */
export type GossipChannel = Channel

/**
 * Validates a `channel` option.
 *
 * @throws {OptionError} If the channel is unknown.
 */
export function checkedChannel(owner: string, channel: GossipChannel = 'datagram'): GossipChannel {
  if (channel === 'datagram' || channel === 'stream' || channel === 'connection') return channel
  throw new OptionError(owner, 'channel', channel, '"datagram", "stream" or "connection"')
}
