import type { PeerId } from '../core/env.ts'
import type { FlowControl } from '../protocols/dissemination/index.ts'
import { HearsayError } from './errors.ts'
import type { Runtime } from './runtime.ts'
import type { TopicReader } from './topic-reader.ts'

/** A message that is to be published once nobody is too slow for it. */
interface Held {
  send(): void
  fail(error: HearsayError): void
}

/** After a pause so many messages leave at once, and after some ms as many more: readers may ask for the next pause. */
const MAX_AT_ONCE = 64
const BETWEEN_MS = 10

/** Readers of this node for whom others wait, and messages of this node that wait for the readers of others. */
export class Backpressure {
  readonly #runtime: Runtime
  readonly #flow: FlowControl
  readonly #peerOf: (member: string) => PeerId | undefined
  /** By topic: readers that are too slow. */
  readonly #slow = new Map<string, Set<TopicReader>>()
  readonly #held = new Map<string, Held[]>()
  #blocked = 0

  constructor(runtime: Runtime, flow: FlowControl, peerOf: (member: string) => PeerId | undefined) {
    this.#runtime = runtime
    this.#flow = flow
    this.#peerOf = peerOf
  }

  /** Readers for whom authors wait. */
  get blocking(): number {
    return [...this.#slow.values()].reduce((sum, readers) => sum + readers.size, 0)
  }

  /** Messages that had to wait, so far. */
  get blocked(): number {
    return this.#blocked
  }

  hold(topic: string, reader: TopicReader, author: string): void {
    const slow = this.#slow.get(topic) ?? new Set()
    this.#slow.set(topic, slow.add(reader))
    const peer = this.#peerOf(author)
    if (peer !== undefined) this.#runtime.run(() => this.#flow.hold(topic, peer))
  }

  release(topic: string, reader: TopicReader): void {
    const slow = this.#slow.get(topic)
    if (slow?.delete(reader) !== true || slow.size > 0) return
    this.#slow.delete(topic)
    this.#runtime.run(() => this.#flow.release(topic))
  }

  /** Whether a message must {@link wait}: somebody is too slow, or earlier ones wait still. */
  mustWait(topic: string): boolean {
    return this.#held.has(topic) || this.#flow.isPaused(topic)
  }

  /** Sends when it may, after all that has waited for longer. @throws HearsayError ERR_ABORTED, ERR_CLOSED: then it does not */
  wait<T>(topic: string, send: () => T, signal: AbortSignal | undefined): Promise<T> {
    this.#blocked++
    return new Promise((resolve, reject) => {
      const queue = this.#held.get(topic) ?? []
      const onAbort = (): void => {
        queue.splice(queue.indexOf(held), 1)
        reject(new HearsayError('ERR_ABORTED', 'it was aborted while slow readers were waited for'))
      }
      const held: Held = {
        send: () => {
          signal?.removeEventListener('abort', onAbort)
          resolve(send())
        },
        fail: reject,
      }
      signal?.addEventListener('abort', onAbort, { once: true })
      queue.push(held)
      this.#held.set(topic, queue)
    })
  }

  /** Nobody is too slow for a topic any more. */
  onResumed(topic: string): void {
    const queue = this.#held.get(topic)
    if (queue === undefined) return
    for (let sent = 0; sent < MAX_AT_ONCE && !this.#flow.isPaused(topic); sent++) queue.shift()?.send()
    if (queue.length === 0) this.#held.delete(topic)
    else if (!this.#flow.isPaused(topic)) this.#runtime.later(BETWEEN_MS, () => this.onResumed(topic))
  }

  close(): void {
    const waiting = [...this.#held.values()].flat()
    this.#held.clear()
    const error = new HearsayError('ERR_CLOSED', 'the node was closed while slow readers were waited for')
    for (const held of waiting) held.fail(error)
  }
}
