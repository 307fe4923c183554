import { HearsayError, isVisitor, type NodeWarning } from 'hearsay-common'
import { assertRegularFile, fileError, type FileSystem } from 'hearsay-common/io'
import { maxLamportTime } from '../../core/lamport-clock.ts'
import type { SerfMember } from '../../membership/serf/events.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { seedsNaming } from '../../node/startup/cluster-id.ts'
import { restartIntent } from '../../plugin-api/restart-intent.ts'
import { snapshotRecords } from '../../plugin-api/snapshot-records.ts'
import { deliveryLog } from '../serf/index.ts'
import { SnapshotFile } from './snapshot-file.ts'
import { type ClockName, CLOCKS, quarantinesLine, SnapshotState } from './snapshot-state.ts'

/**
 * The maximum file size, enough for half a million members. The limit protects the node's memory if the path points to
 * a huge, unrelated file.
 */
const MAX_BYTES = 64 << 20

/**
 * Reads a snapshot file, skipping invalid lines and an incomplete last line. Returns an empty state if the file does
 * not exist.
 * @throws {HearsayError} `ERR_CORRUPT` if the file is not a snapshot. The caller must not overwrite such a file. File
 *   system errors are passed through.
 */
export function readSnapshot(files: FileSystem, path: string, rejoins: boolean): SnapshotState {
  const state = new SnapshotState(rejoins)
  const lines = readText(files, path).split('\n')
  lines.pop() // empty or incomplete
  const written = lines.filter((line) => line.replaceAll('\0', '').trim() !== '') // a power failure can leave zero bytes
  const read = written.filter((line) => state.apply(line))
  if (written.length > 0 && read.length === 0) throw notASnapshot(path, 'it contains no snapshot records')
  state.hasLeft = false // the leave applied to the previous instance
  return state
}

function readText(files: FileSystem, path: string): string {
  const status = files.statSync(path)
  assertRegularFile(status, path)
  const size = status?.size
  if (size === undefined) return ''
  if (size > MAX_BYTES) throw notASnapshot(path, `it is ${size} bytes, the limit is ${MAX_BYTES}`)
  return new TextDecoder().decode(files.readFileSync(path))
}

function notASnapshot(path: string, reason: string): HearsayError {
  const advice = 'the file will not be written: remove it, or choose another path'
  return new HearsayError('ERR_CORRUPT', `${path} is not a snapshot: ${reason}; ${advice}`)
}

/**
 * The maximum number of unconfirmed members in the snapshot. A member is unconfirmed if this node has not seen it since
 * restarting.
 */
const MAX_UNCONFIRMED = 1000
/** A member that is still unconfirmed this long after the node has joined has probably left while the node was down. */
const UNCONFIRMED_MS = 10 * 60_000

/**
 * Persists a node's known members and Lamport clocks across restarts. A restarted node uses the snapshot to rejoin
 * without seeds. The node then receives only the events that it has not seen yet. Disk errors are reported as warnings.
 */
export class Snapshot {
  readonly #context: PluginContext
  readonly #state: SnapshotState
  /** The snapshot file, or `undefined` if the existing file is unreadable or is not a snapshot. */
  readonly #file: SnapshotFile | undefined
  /** The members that are in the snapshot but have not been seen since this node restarted, oldest first. */
  readonly #unconfirmed = new Set<string>()
  /**
   * Whether this node is leaving in order to restart. If so, other members stay in the snapshot when they leave,
   * because they may be restarting too.
   */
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
    const { host, membership } = this.#context
    const { serf } = membership
    for (const name of CLOCKS) {
      if (this.#state.clocks[name] <= maxLamportTime(host.wallClock())) continue
      this.#context.countDrop('ERR_OUT_OF_RANGE')
      this.#record(`${name}: 0`)
    }
    const { clock, 'event-clock': event, 'query-clock': query } = this.#state.clocks
    serf.layer.resume({ member: clock, event, query })
    this.#restoreMembers()
    for (const name of this.#state.alive.keys()) this.#unconfirmed.add(name)
    if (this.#unconfirmed.size > 0)
      void this.#context.joined.then(() => host.schedule(UNCONFIRMED_MS, () => this.#limitUnconfirmed(0)))
    for (const type of ['join', 'update'] as const) serf.on(type, ({ member }) => this.#onAlive(member))
    // A failed member stays, because it may only be partitioned, and must then count toward a majority after a restart.
    for (const type of ['leave', 'reap'] as const) serf.on(type, ({ member }) => this.#onGone(member))
    serf.on('events-skipped', ({ ltime }) => this.#advance('event-clock', ltime))
    serf.on('query', (received) => this.#advance('query-clock', received.query.ltime))
    this.#context.use(deliveryLog()).record = (ltime, deliver) => {
      this.#advance('event-clock', ltime)
      if (this.#file === undefined) deliver()
      else this.#file.afterWrite(deliver)
    }
    const { quarantines } = this.#context.use(snapshotRecords())
    quarantines.restored = this.#state.quarantines
    quarantines.save = (saved) => this.#write(quarantinesLine(saved))
    const restart = this.#context.use(restartIntent())
    this.#context.hook('leave', () => {
      this.#isRestarting = restart.isAnnounced
      if (!this.#isRestarting) this.#record('leave')
    })
    this.#context.hook('close', () => this.#file?.close())
  }

  /**
   * Restores the former members, unless the node's seeds have been replaced. The node may then belong to another
   * cluster, and contacting its former members would merge the two clusters.
   */
  #restoreMembers(): void {
    const { node, membership, clusterId, joined } = this.#context
    const { alive, seeds: before } = this.#state
    const former = new Map([...alive].filter(([name]) => name !== node.name))
    const known = [...former].flatMap(([name, address]) => seedsNaming(name, address))
    const hasMoved = before !== undefined && clusterId.hasOtherSeeds([...before.split('\t'), ...known])
    const seeds = clusterId.stamp.seeds.join('\t').replaceAll('\n', ' ')
    if (!hasMoved) membership.setFormerMembers(former)
    const save = (): void => {
      if (hasMoved) this.#limitUnconfirmed(0)
      if (seeds !== before) this.#record(`#seeds: ${seeds}`)
    }
    void joined.then(() => node.isClosed || save())
  }

  #onAlive({ node, peer }: SerfMember): void {
    if (isVisitor(node)) return
    const address = this.#context.membership.addressOf(peer)
    const isChanged = this.#state.alive.get(node) !== address
    this.#unconfirmed.delete(node)
    this.#limitUnconfirmed(MAX_UNCONFIRMED)
    if (isChanged && !node.includes('\n')) this.#record(`alive: ${node} ${address}`) // a newline in a name could inject records
    this.#advance('clock', this.#context.membership.serf.layer.clocks.member - 1)
  }

  /**
   * Drops the oldest members from `#unconfirmed` until at most `max` remain. Without a limit, members
   * that left while this node was down would stay in the snapshot forever.
   */
  #limitUnconfirmed(max: number): void {
    for (const node of this.#unconfirmed) {
      if (this.#unconfirmed.size <= max) return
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
    this.#file?.append(line, /^(alive|#quarantines): /.test(line)) // a cold start after a power failure needs the members
  }
}

function snapshotWarning(error: unknown, path: string): NodeWarning & { readonly code: 'ERR_FILE' } {
  const { message } = fileError(error, path)
  return { code: 'ERR_FILE', message: `cannot save the snapshot: ${message}`, subject: 'snapshot' }
}
