import type { PeerId } from '../../../core/env.ts'
import { Endpoint } from './endpoint.ts'
import { type EndpointDelta, type EndpointDigest, type EndpointValue, GONE } from './messages.ts'

/** What a delta has changed. */
export interface Taken {
  readonly endpoint: Endpoint
  /** Whether nothing was known of the endpoint before. */
  readonly isNew: boolean
  /** Whether its process has started anew. */
  readonly isRestart: boolean
  readonly hasBeaten: boolean
  readonly values: readonly EndpointValue[]
}

/** Every endpoint that is known, this one included. */
export class EndpointTable {
  readonly own: Endpoint
  readonly #maxEndpoints: number
  readonly #endpoints = new Map<PeerId, Endpoint>()

  constructor(own: Endpoint, maxEndpoints: number) {
    this.own = own
    this.#maxEndpoints = maxEndpoints
    this.#endpoints.set(own.peer, own)
  }

  get(peer: PeerId): Endpoint | undefined {
    return this.#endpoints.get(peer)
  }

  all(): Iterable<Endpoint> {
    return this.#endpoints.values()
  }

  forget(peer: PeerId): void {
    this.#endpoints.delete(peer)
  }

  digests(): EndpointDigest[] {
    return Array.from(this.#endpoints.values(), ({ digest }) => digest)
  }

  /** What somebody lacks who has told what it has, and what it has that is missing here. */
  compare(digests: readonly EndpointDigest[]): {
    readonly requests: EndpointDigest[]
    readonly deltas: EndpointDelta[]
  } {
    const [requests, deltas]: [EndpointDigest[], EndpointDelta[]] = [[], []]
    const told = new Map(digests.map((digest) => [digest.peer, digest]))
    for (const theirs of told.values()) {
      const from = this.#lackedFrom(theirs)
      if (from !== undefined) requests.push({ ...theirs, version: from })
    }
    for (const endpoint of this.#endpoints.values()) {
      const from = lackedFrom(endpoint, told.get(endpoint.peer))
      if (from !== undefined) deltas.push(endpoint.after(from))
    }
    return { requests, deltas }
  }

  /** What was asked for, as far as it is here. */
  answer(requests: readonly EndpointDigest[]): EndpointDelta[] {
    return requests.flatMap(({ peer, generation, version }) => {
      const endpoint = this.#endpoints.get(peer)
      return endpoint === undefined ? [] : endpoint.after(endpoint.generation === generation ? version : 0)
    })
  }

  /** @returns undefined if the delta says nothing new, leaves a gap, or has no room */
  take(delta: EndpointDelta): Taken | undefined {
    const known = this.#endpoints.get(delta.peer)
    if (known === this.own || (known !== undefined && delta.generation < known.generation)) return undefined
    if (known?.generation === delta.generation) return this.#apply(known, delta, false)
    const isBuried = delta.heartbeat === GONE && known === undefined // nobody misses it
    const isFull = known === undefined && this.#endpoints.size >= this.#maxEndpoints
    if (delta.base > 0 || isBuried || isFull) return undefined
    const endpoint = new Endpoint(delta.peer, delta.generation)
    this.#endpoints.set(delta.peer, endpoint)
    return this.#apply(endpoint, delta, known === undefined, known !== undefined)
  }

  #apply(endpoint: Endpoint, delta: EndpointDelta, isNew: boolean, isRestart = false): Taken | undefined {
    const wasGone = endpoint.isGone
    const taken = endpoint.take(delta)
    return taken === undefined || wasGone ? undefined : { endpoint, isNew, isRestart, ...taken }
  }

  /** The version from which another is to go on; undefined if it has nothing that is missing here. */
  #lackedFrom({ peer, generation, version }: EndpointDigest): number | undefined {
    const known = this.#endpoints.get(peer)
    if (known === this.own || (known === undefined && version === GONE)) return undefined
    if (known === undefined || generation > known.generation) return 0
    const ours = known.digest.version
    return generation === known.generation && version > ours ? ours : undefined
  }
}

/** The version from which another lacks what is here; undefined if it lacks nothing. */
function lackedFrom({ digest, isGone }: Endpoint, theirs: EndpointDigest | undefined): number | undefined {
  if (theirs === undefined) return isGone ? undefined : 0
  if (theirs.generation !== digest.generation) return theirs.generation < digest.generation ? 0 : undefined
  return theirs.version < digest.version ? theirs.version : undefined
}
