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

/** Snapshot settings. */
export interface SnapshotOptions {
  readonly path: string
  /** Whether the node rejoins its cluster on restart even after a graceful leave. */
  readonly rejoins: boolean
}

/** The node that a snapshot belongs to. */
export interface SnapshotOwner {
  readonly name: string
  readonly serf: Serf
  readonly runtime: Runtime
  warn(warning: NodeWarning): void
}

/**
 * Persists a node's known members and Lamport clocks across restarts. A restarted node uses the snapshot to rejoin
 * without seeds and to receive the events it missed without duplicates. Disk errors are reported as warnings.
 */
export class Snapshot {
  readonly formerMembers: FormerMembers
  readonly #serf: Serf
  readonly #book: AddressBook
  readonly #state: SnapshotState
  /** `undefined` if the existing file is unreadable or is not a snapshot. */
  readonly #file: SnapshotFile | undefined

  constructor({ path, rejoins }: SnapshotOptions, owner: SnapshotOwner) {
    const { name, serf, runtime } = owner
    const onFailure = (error: unknown): void => owner.warn(snapshotWarning(error, path))
    this.#serf = serf
    this.#book = runtime.book
    try {
      this.#state = readSnapshot(path, rejoins)
      this.#file = new SnapshotFile(path, {
        compactedText: () => this.#state.toText(),
        schedule: (delayMs, action) => runtime.schedule(delayMs, action),
        trackExternal: (work) => runtime.trackExternal(work),
        onFailure,
      })
    } catch (error) {
      this.#state = new SnapshotState(rejoins)
      runtime.schedule(0, () => onFailure(error)) // deferred until listeners are attached
    }
    const { clock, 'event-clock': event, 'query-clock': query } = this.#state.clocks
    serf.resume({ member: clock, event, query })
    const others = [...this.#state.alive].filter(([member]) => member !== name)
    this.formerMembers = new FormerMembers(
      others.map(([, address]) => address),
      () => runtime.env.random(),
    )
  }

  onEvent(event: MembershipEvent | SerfEvent): void {
    switch (event.type) {
      case 'join':
      case 'update':
        return this.#onAlive(event.member)
      case 'leave':
      case 'fail':
      case 'reap':
        return this.#onGone(event.member)
      case 'user-event':
        return this.#advance('event-clock', event.ltime)
      case 'query':
        return this.#advance('query-clock', event.query.ltime)
    }
  }

  /** Records a graceful leave. The next instance starts alone unless `rejoins` is set. */
  leave(): void {
    this.#record('leave')
  }

  /** Resolves once the snapshot has been flushed to disk. */
  async close(): Promise<void> {
    await this.#file?.close()
  }

  #onAlive({ node, peer }: SerfMember): void {
    const address = this.#book.describe(peer)
    const isChanged = this.#state.alive.get(node) !== address
    if (isChanged && !node.includes('\n')) this.#record(`alive: ${node} ${address}`) // a newline in a name could inject records
    this.#advance('clock', this.#serf.clocks.member - 1)
  }

  #onGone({ node }: SerfMember): void {
    if (this.#state.alive.has(node)) this.#record(`not-alive: ${node}`)
    this.#advance('clock', this.#serf.clocks.member - 1)
  }

  #advance(clock: ClockName, seen: number): void {
    if (seen > this.#state.clocks[clock]) this.#record(`${clock}: ${seen}`)
  }

  /** Appends a line. Changes observed after this node has left are ignored. */
  #record(line: string): void {
    if (this.#state.hasLeft) return
    this.#state.apply(line)
    this.#file?.append(line)
  }
}

function snapshotWarning(error: unknown, path: string): NodeWarning {
  const { message } = error instanceof HearsayError ? error : fileError(error, path)
  return { code: 'ERR_SNAPSHOT', message: `cannot save the snapshot: ${message}` }
}
