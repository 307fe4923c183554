import { Handle } from '../../plugin-api/handle.ts'

import type { Context } from '../../plugin-api/context.ts'

import type { ReadyCheck } from 'hearsay-common/io'

/**
 * A handle to a payload. This node shares the payload with the cluster while the handle is open. `node.share()` and
 * `node.fetch()` return such handles.
 *
 * The handle is ready immediately. When the last handle is closed, the node stops sharing the payload and closes its
 * file. Closing does not hand the payload over to another member, and does not delete the file.
 *
 * @example
 * await using model = await node.share('model.bin')
 * await node.topic('models').publish(model.id)
 */
export class SharedPayload extends Handle {
  /** The content hash that identifies the payload, as 64 hexadecimal digits. Pass it to `node.fetch()`. */
  readonly id: string
  /** The size of the payload, in bytes. */
  readonly size: number
  readonly #release: () => Promise<void>

  /** @internal Use `node.share()` or `node.fetch()`. */
  constructor(
    context: Context,
    id: string,
    size: number,
    release: () => Promise<void>,
    signal: AbortSignal | undefined,
  ) {
    super(context, 'payload', id, signal)
    this.id = id
    this.size = size
    this.#release = release
    if (signal?.aborted === true) void this.close()
  }

  protected override readyCheck(): ReadyCheck {
    return { ...super.readyCheck(), catchUp: async () => {} }
  }

  protected override async release(): Promise<[]> {
    await this.#release()
    return []
  }
}
