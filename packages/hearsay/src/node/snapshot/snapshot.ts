import type { AddressBook } from '../../core/address-book.ts'
import type { MembershipEvent } from '../../core/ports.ts'
import type { SerfEvent, SerfMember } from '../../protocols/membership/serf/events.ts'
import type { Serf } from '../../protocols/membership/serf/serf.ts'
import type { NodeWarning } from '../api.ts'
import { HearsayError } from '../errors.ts'
import { fileError } from '../payloads/file-error.ts'
import type { Runtime } from '../runtime.ts'
import { FormerMembers } from './former-members.ts'
import { readSnapshot } from './read-snapshot.ts'
import { SnapshotFile } from './snapshot-file.ts'
import { type ClockName, SnapshotState } from './snapshot-state.ts'

/** Where a snapshot is, and what a leave means for it. */
export interface SnapshotOptions {
  readonly path: string
  /** Whether the node goes back to its cluster even if it had left. */
  readonly rejoins: boolean
}

/** The node that has a snapshot. */
export interface SnapshotOwner {
  readonly name: string
  readonly serf: Serf
  readonly runtime: Runtime
  warn(warning: NodeWarning): void
}

/**
 * A node's memory across restarts, in a file: who was there, and which times it has seen. With it a node finds its cluster
 * again without a seed, gets the events that it has missed, and none a second time. What the disk refuses is a warning.
 */
export class Snapshot {
  readonly former: FormerMembers
  readonly #serf: Serf
  readonly #book: AddressBook
  readonly #state: SnapshotState
  /** Undefined if something else lies there. */
  readonly #file: SnapshotFile | undefined

  constructor({ path, rejoins }: SnapshotOptions, owner: SnapshotOwner) {
    const { name, serf, runtime } = owner
    const onFailure = (error: unknown): void => owner.warn(snapshotWarning(error, path))
    this.#serf = serf
    this.#book = runtime.book
    try {
      this.#state = readSnapshot(path, rejoins)
      this.#file = new SnapshotFile(path, {
        whole: () => this.#state.toText(),
        later: (delayMs, action) => runtime.later(delayMs, action),
        outside: (work) => runtime.outside(work),
        onFailure,
      })
    } catch (error) {
      this.#state = new SnapshotState(rejoins)
      runtime.later(0, () => onFailure(error)) // nobody listens yet
    }
    const { clock, 'event-clock': event, 'query-clock': query } = this.#state.clocks
    serf.resume({ member: clock, event, query })
    const others = [...this.#state.alive].filter(([member]) => member !== name)
    this.former = new FormerMembers(
      others.map(([, address]) => address),
      () => runtime.env.random(),
    )
  }

  onFact(fact: MembershipEvent | SerfEvent): void {
    switch (fact.type) {
      case 'join':
      case 'update':
        return this.#onAlive(fact.member)
      case 'leave':
      case 'fail':
      case 'reap':
        return this.#onGone(fact.member)
      case 'user-event':
        return this.#advance('event-clock', fact.ltime)
      case 'query':
        return this.#advance('query-clock', fact.query.ltime)
    }
  }

  /** This node leaves: the next life begins alone, unless it is told otherwise. */
  leave(): void {
    this.#note('leave')
  }

  /** Resolves when all is on the disk. */
  async close(): Promise<void> {
    await this.#file?.close()
  }

  #onAlive({ node, peer }: SerfMember): void {
    const address = this.#book.describe(peer)
    const isNews = this.#state.alive.get(node) !== address
    if (isNews && !node.includes('\n')) this.#note(`alive: ${node} ${address}`) // a name could say anything else
    this.#advance('clock', this.#serf.clocks.member - 1)
  }

  #onGone({ node }: SerfMember): void {
    if (this.#state.alive.has(node)) this.#note(`not-alive: ${node}`)
    this.#advance('clock', this.#serf.clocks.member - 1)
  }

  #advance(clock: ClockName, seen: number): void {
    if (seen > this.#state.clocks[clock]) this.#note(`${clock}: ${seen}`)
  }

  /** After a leave others may be seen to go, and that says nothing. */
  #note(line: string): void {
    if (this.#state.hasLeft) return
    this.#state.apply(line)
    this.#file?.append(line)
  }
}

function snapshotWarning(error: unknown, path: string): NodeWarning {
  const { message } = error instanceof HearsayError ? error : fileError(error, path)
  return { code: 'ERR_SNAPSHOT', message: `the snapshot is not kept: ${message}` }
}
