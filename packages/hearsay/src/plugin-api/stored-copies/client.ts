import { Fifo } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { Host } from '../../host/host.ts'
import { COPIES_TAGS, type CopiesResponse, type ListRequest, type ReadRequest, type Send } from './protocol.ts'

/** The maximum number of unanswered requests to one member. An application can open thousands of names at once. */
const MAX_OUTSTANDING = 16

/** A request before it gets its id. */
export type CopiesRequest = Omit<ListRequest, 'id'> | Omit<ReadRequest, 'id'>

type Settle = (response: CopiesResponse | undefined) => void

/** The requests to one member. */
interface Requests {
  readonly outstanding: Map<number, Settle>
  readonly queued: Fifo<{ readonly request: CopiesRequest; readonly timeoutMs: number; readonly resolve: Settle }>
}

/** Sends requests for stored copies, and matches the responses with them. */
export class CopyClient {
  readonly #host: Host
  readonly #send: Send
  readonly #byMember = new Map<PeerId, Requests>()
  /** For each member that has left a request for a listing unanswered, when the first such request was sent. */
  readonly #silentSince = new Map<PeerId, number>()
  #lastId: number | undefined

  constructor(host: Host, send: Send) {
    this.#host = host
    this.#send = send
  }

  /** Resolves with the response, or with undefined if none arrives within `timeoutMs` after the request was sent. */
  request(to: PeerId, request: CopiesRequest, timeoutMs: number): Promise<CopiesResponse | undefined> {
    return new Promise((resolve) => {
      const requests = this.#byMember.get(to) ?? { outstanding: new Map(), queued: new Fifo() }
      this.#byMember.set(to, requests)
      requests.queued.push({ request, timeoutMs, resolve })
      this.#sendNext(to, requests)
    })
  }

  /** Returns since when a member has not responded, or undefined if no listing is due from it. */
  silentSince(member: PeerId): number | undefined {
    return this.#silentSince.get(member)
  }

  onResponse(from: PeerId, response: CopiesResponse): void {
    this.#silentSince.delete(from)
    this.#byMember.get(from)?.outstanding.get(response.id)?.(response)
  }

  onMemberGone(member: PeerId): void {
    this.onLost(member)
    this.#silentSince.delete(member)
  }

  /** Ends the requests to a member whose connection has broken. */
  onLost(member: PeerId): void {
    const requests = this.#byMember.get(member)
    if (requests === undefined) return
    for (const { resolve } of requests.queued) resolve(undefined)
    requests.queued.clear()
    for (const settle of [...requests.outstanding.values()]) settle(undefined)
  }

  close(): void {
    for (const member of [...this.#byMember.keys()]) this.onLost(member)
  }

  #sendNext(to: PeerId, requests: Requests): void {
    const { outstanding, queued } = requests
    const next = outstanding.size < MAX_OUTSTANDING ? queued.shift() : undefined
    if (next === undefined) return void (outstanding.size === 0 && this.#byMember.delete(to))
    const { request, timeoutMs, resolve } = next
    // The first id is random, so that a response to this node's predecessor matches no request.
    const id = (this.#lastId = (this.#lastId ?? this.#host.random()) + 1)
    const settle: Settle = (response) => {
      cancelTimer()
      outstanding.delete(id)
      resolve(response)
      this.#sendNext(to, requests)
    }
    const cancelTimer = this.#host.schedule(timeoutMs, () => settle(undefined))
    outstanding.set(id, settle)
    if (request.tag === COPIES_TAGS.list && !this.#silentSince.has(to)) this.#silentSince.set(to, this.#host.now())
    this.#send(
      to,
      { ...request, id },
      request.tag === COPIES_TAGS.list && request.isDatagram ? 'datagram' : 'connection',
    )
  }
}
