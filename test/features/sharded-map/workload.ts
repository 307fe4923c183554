import { randomInt } from 'hearsay-common'
import type { HearsayNode, LeaveResult } from '../../../packages/hearsay/src/index.ts'
import { shardedMap } from '../../../packages/hearsay/src/plugins.ts'
import type { Input, MapHistory, Member, Operation } from './history.ts'

type Plugins = [ReturnType<typeof shardedMap>]
type Output = Operation['output']

/** Returns the plugins that the workload needs. */
export const mapPlugins = (): Plugins => [shardedMap()]

export type MapNode = HearsayNode<Plugins>

/** The longest that an operation may take. */
export const TIMEOUT_MS = 30_000
const NAME = 'numbers'
/** The odd keys get TTLs. */
const KEYS = 12
const TTLS_MS = [40, 700, 4000, 20_000]
/** How many operations one process has in flight, at most. */
const MAX_RUNNING = 4
/** A key with this many operations in flight gets no more, because the checker's search is exponential in that number. */
const MAX_PER_KEY = 7
const OPEN_MS = 5000

/** The settings of one process. */
export interface WorkloadOptions {
  readonly weight?: number | undefined
  /** If set, the process asks for an unavailable key again after this wait, until it is served. */
  retry?(): Promise<void>
}

/** Runs random operations on one process, and records them. */
export class MapWorkload {
  /** The map, for a readiness probe. */
  readonly handle: { ready(options: { timeoutMs: number }): Promise<void> }
  /** The time of the last `loss` event. */
  lossAt = -1
  readonly #options: WorkloadOptions
  readonly #history: MapHistory
  readonly #now: () => number
  readonly #client: number
  readonly #member: Member
  readonly #send: (operation: Operation) => Promise<Output>
  #running = 0
  #isRetrying = false
  #isReadyPending = false

  constructor(node: MapNode, history: MapHistory, client: number, now: () => number, options: WorkloadOptions = {}) {
    const { weight = 1 } = options
    this.#options = options
    const { backups, requireQuorum } = history.setup
    const member: Member = { startedAt: now() }
    const onLoss = (): void => void history.losses.push((this.lossAt = now()))
    this.#history = history
    this.#now = now
    this.#client = client
    this.#member = history.members[client] = member
    const map = node
      .shardedMap<number>(NAME, { backups, weight, ...(!requireQuorum && { requireQuorum }) })
      .on('loss', onLoss)
    this.handle = map
    this.#send = async (operation) => {
      const { key, input } = operation
      const { type, ...ttl } = input
      if (input.type === 'set') return map.set(key, input.value, { ttlMs: input.ttlMs, if: input.if })
      if (input.type === 'expire') return map.expire(key, input.ttlMs)
      if (type === 'increment') return (await map.increment(key, 1, ttl)).value
      if (type === 'delete') return map.delete(key)
      const entry = await map.getEntry(key)
      operation.version = entry?.version
      return entry?.value
    }
    this.handle.ready({ timeoutMs: Infinity }).then(
      () => weight > 0 && (member.readyAt = now()),
      () => {},
    )
  }

  /** Whether the map has been ready at some time since the last call. */
  get isReady(): boolean {
    if (this.#isReadyPending) return false
    this.#isReadyPending = true
    this.handle.ready({ timeoutMs: Infinity }).then(
      () => (this.#isReadyPending = false),
      () => {},
    )
    return true
  }

  async readAll(): Promise<void> {
    await Promise.all(Array.from({ length: KEYS }, (_, key) => this.#run(`key-${key}`, { type: 'get' })))
  }

  /** Runs some random operations, one after another. Some have others on their key right behind them. */
  async act(random: () => number, count: number): Promise<void> {
    if (this.#running >= MAX_RUNNING) return
    const inputs = Array.from({ length: count }, () => {
      const key = Math.max(0, randomInt(random, KEYS + 3) - 3) // the first key is hot
      const burst = Array.from({ length: randomInt(random, 8) === 0 ? 3 : 1 }, () => this.#pick(key, random))
      return { key: `key-${key}`, burst, swap: randomInt(random, 3) === 0 ? randomValue(random) : undefined }
    })
    this.#running++
    for (const { key, burst, swap } of inputs) {
      const isOnKey = (one: Operation): boolean =>
        one.key === key && this.#history.members[one.client]?.end === undefined
      // A killed client's write may still take effect, so it counts too for a while.
      const isOpen = ({ key: other, client, end, start, input }: Operation): boolean =>
        other === key &&
        end === undefined &&
        input.type !== 'get' &&
        start > this.#now() - OPEN_MS &&
        this.#history.members[client]?.end === 'killed'
      const open = this.#history.operations.slice(-300).filter(isOpen)
      if ([...this.#history.running].filter(isOnKey).length + open.length >= MAX_PER_KEY) continue
      const [first] = await Promise.all(burst.map((input) => this.#run(key, input)))
      if (first?.version !== undefined && swap !== undefined)
        await this.#run(key, { type: 'set', value: swap, if: first.version }, first)
      if (first?.code === 'ERR_UNAVAILABLE' && !this.#isRetrying) await this.#retry(first)
    }
    this.#running--
  }

  /** Records a graceful leave, which `leave` performs. */
  async leave(leave: () => Promise<LeaveResult>): Promise<LeaveResult> {
    const member = this.#member
    member.endedAt = this.#now()
    const result = await leave()
    member.end ??= result.unconfirmed.some(({ name, isOnDisk }) => name === NAME && !isOnDisk) ? 'reported' : 'left'
    member.exitedAt ??= this.#now()
    return result
  }

  onKilled(): void {
    const member = this.#member
    member.endedAt ??= this.#now()
    member.exitedAt ??= this.#now()
    member.end ??= 'killed'
  }

  async #retry({ key, input }: Operation): Promise<void> {
    if (this.#options.retry === undefined) return
    this.#isRetrying = true
    do await this.#options.retry()
    while ((await this.#run(key, input))?.code === 'ERR_UNAVAILABLE')
    this.#isRetrying = false
  }

  #pick(key: number, random: () => number): Input {
    const ttlMs = TTLS_MS[randomInt(random, TTLS_MS.length)] as number
    const ttl = key % 2 === 1 ? { ttlMs } : undefined
    const value = randomValue(random)
    const inputs: Input[] = [
      ...Array.from({ length: 3 }, (): Input => ({ type: 'get' })),
      ...Array.from({ length: 4 }, (): Input => ({ type: 'increment', ...ttl })),
      { type: 'set', value, ...ttl },
      { type: 'set', value, ...ttl, if: randomInt(random, 2) === 0 ? 'absent' : 'present' },
      { type: 'delete' },
      ttl === undefined ? { type: 'get' } : { type: 'expire', ttlMs },
    ]
    return inputs[randomInt(random, inputs.length)] as Input
  }

  async #run(key: string, input: Input, read?: Operation): Promise<Operation | undefined> {
    if (this.#member.endedAt !== undefined) return undefined
    const operation: Operation = { client: this.#client, key, input, start: this.#now(), read }
    this.#history.operations.push(operation)
    this.#history.running.add(operation)
    const outcome = await this.#send(operation).then(
      (output) => ({ output }),
      (error: Error & { code?: string }) => ({ code: error.code ?? error.message }),
    )
    this.#history.running.delete(operation)
    if (this.#member.end !== 'killed') Object.assign(operation, outcome, { end: this.#now() })
    return operation
  }
}

function randomValue(random: () => number): number {
  return 1000 * (1 + randomInt(random, 1_000_000))
}
