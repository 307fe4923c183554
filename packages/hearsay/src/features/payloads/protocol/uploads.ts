import type { PeerId } from '../../../core/env.ts'
import type { Transfer } from './transfer.ts'

/** A part that a peer has requested. */
interface Upload {
  readonly transfer: Transfer
  readonly part: number
}

/** The maximum number of queued requests per peer. Further requests are ignored. */
const MAX_WAITING = 256

/** Per-peer queues of requested parts. Parts are read and sent one at a time, so a slow peer costs little memory. */
export class Uploads {
  readonly #waiting = new Map<PeerId, Upload[]>()
  readonly #send: (to: PeerId, transfer: Transfer, part: number, bytes: Uint8Array) => void

  constructor(send: (to: PeerId, transfer: Transfer, part: number, bytes: Uint8Array) => void) {
    this.#send = send
  }

  add(to: PeerId, transfer: Transfer, parts: readonly number[]): void {
    const known = this.#waiting.get(to)
    const queue = known ?? []
    for (const part of parts) if (queue.length < MAX_WAITING && transfer.have.has(part)) queue.push({ transfer, part })
    if (known !== undefined) return
    this.#waiting.set(to, queue)
    this.#next(to, queue)
  }

  /** Removes a peer's queued requests for one payload. */
  drop(to: PeerId, transfer: Transfer): void {
    const queue = this.#waiting.get(to)
    queue?.splice(0, queue.length, ...queue.filter((upload) => upload.transfer !== transfer))
  }

  #next(to: PeerId, queue: Upload[]): void {
    const upload = queue.shift()
    if (upload === undefined) {
      this.#waiting.delete(to)
      return
    }
    const { transfer, part } = upload
    transfer.read(part, to, (bytes) => {
      if (bytes !== undefined) this.#send(to, transfer, part, bytes)
      this.#next(to, queue)
    })
  }
}
