import type { NodeWarning } from 'hearsay-common'
import { fileError } from 'hearsay-common/io'
import { maxLamportTime } from '../../core/lamport-clock.ts'
import type { SerfMember } from '../../membership/serf/events.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { restartIntent } from '../../plugin-api/restart-intent.ts'
import { deliveryLog } from '../serf/index.ts'
import { FormerMembers } from './former-members.ts'
import { readSnapshot } from './read-snapshot.ts'
import { SnapshotFile } from './snapshot-file.ts'
import { CLOCKS, type ClockName, SnapshotState } from './snapshot-state.ts'

/** The number of members from earlier runs that stay in the file although this instance has not seen them. */
const MAX_UNCONFIRMED = 1000

/**
 * Persists a node's known members and Lamport clocks across restarts. A restarted node uses the snapshot to rejoin
 * without seeds and to receive the events it missed without duplicates. Disk errors are reported as warnings.
 */
export class Snapshot {
  readonly #context: PluginContext
  readonly #state: SnapshotState
  /** `undefined` if the existing file is unreadable or is not a snapshot. */
  readonly #file: SnapshotFile | undefined
  /** The members from the file that this instance has not seen, oldest first. */
  readonly #unconfirmed = new Set<string>()
  /** Set during an announced restart. The members are kept, because they may be restarting too. */
  #isRestarting = false

  /** @param rejoins - Whether the node rejoins its cluster on restart even after a graceful leave. */
  constructor(context: PluginContext, path: string, rejoins: boolean) {
    const { host } = context
    const onFailure = (error: unknown): void => context.warn(snapshotWarning(error, path))
    let unreadable: unknown
    this.#context = context
    context.diagnose(() => {
      const failure = unreadable ?? this.#file?.failure
      const advice = this.#file ? 'Free up space or repair the disk' : 'Move the file away, and restart the node'
      return failure === undefined ? [] : [{ ...snapshotWarning(failure, path), advice }]
    })
    try {
      this.#state = readSnapshot(host.files, path, rejoins)
      this.#file = new SnapshotFile(path, { host, compactedText: () => this.#state.toText(), onFailure })
    } catch (error) {
      unreadable = error
      this.#state = new SnapshotState(rejoins)
      host.schedule(0, () => onFailure(error)) // deferred until listeners are attached
    }
  }

  /** Restores the node's clocks and former members, and starts recording changes. */
  attach(): void {
    const { node, host, membership } = this.#context
    const { serf } = membership
    for (const name of CLOCKS) {
      if (this.#state.clocks[name] <= maxLamportTime(host.wallClock())) continue
      this.#context.countDrop('ERR_OUT_OF_RANGE')
      this.#record(`${name}: 0`)
    }
    const { clock, 'event-clock': event, 'query-clock': query } = this.#state.clocks
    serf.layer.resume({ member: clock, event, query })
    const addresses = [...this.#state.alive].filter(([name]) => name !== node.name).map(([, address]) => address)
    for (const name of this.#state.alive.keys()) this.#unconfirmed.add(name)
    const former = new FormerMembers(addresses, () => host.random())
    if (!former.isEmpty) membership.addSeeds((live) => former.next(live))
    for (const type of ['join', 'update'] as const) serf.on(type, ({ member }) => this.#onAlive(member))
    for (const type of ['leave', 'fail', 'reap'] as const) serf.on(type, ({ member }) => this.#onGone(member))
    serf.on('events-skipped', ({ ltime }) => this.#advance('event-clock', ltime))
    serf.on('query', (received) => this.#advance('query-clock', received.query.ltime))
    this.#context.use(deliveryLog()).record = (ltime, deliver) => {
      this.#advance('event-clock', ltime)
      if (this.#file === undefined) deliver()
      else this.#file.afterWrite(deliver)
    }
    const restart = this.#context.use(restartIntent())
    this.#context.hook('leave', () => {
      this.#isRestarting = restart.isAnnounced
      if (!this.#isRestarting) this.#record('leave')
    })
    this.#context.hook('close', () => this.#file?.close())
  }

  #onAlive({ node, peer }: SerfMember): void {
    const address = this.#context.membership.addressOf(peer)
    const isChanged = this.#state.alive.get(node) !== address
    this.#unconfirmed.delete(node)
    this.#limitUnconfirmed()
    if (isChanged && !node.includes('\n')) this.#record(`alive: ${node} ${address}`) // a newline in a name could inject records
    this.#advance('clock', this.#context.membership.serf.layer.clocks.member - 1)
  }

  /** No event reports the end of a member that vanished while this node was down, so each restart could add some. */
  #limitUnconfirmed(): void {
    for (const node of this.#unconfirmed) {
      if (this.#unconfirmed.size <= MAX_UNCONFIRMED) return
      this.#unconfirmed.delete(node)
      this.#record(`not-alive: ${node}`)
    }
  }

  #onGone({ node }: SerfMember): void {
    if (this.#state.alive.has(node) && !this.#isRestarting) this.#record(`not-alive: ${node}`)
    this.#advance('clock', this.#context.membership.serf.layer.clocks.member - 1)
  }

  #advance(clock: ClockName, seen: number): void {
    if (seen <= this.#state.clocks[clock]) return
    const { hasLeft } = this.#state
    if (hasLeft && clock === 'clock') return
    this.#write(`${clock}: ${seen}`) // a node still delivers events and queries while it leaves
    if (hasLeft) this.#write('leave')
  }

  /** Appends a line. Changes observed after this node has left are ignored. */
  #record(line: string): void {
    if (!this.#state.hasLeft) this.#write(line)
  }

  #write(line: string): void {
    this.#state.apply(line)
    this.#file?.append(line)
  }
}

function snapshotWarning(error: unknown, path: string): NodeWarning {
  const { message } = fileError(error, path)
  return { code: 'ERR_SNAPSHOT', message: `cannot save the snapshot: ${message}` }
}
