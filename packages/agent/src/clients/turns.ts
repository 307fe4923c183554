import { setImmediate as nextIteration } from 'node:timers/promises'

/** The name of the queue for cheap requests. A separate queue keeps them from waiting behind expensive requests. */
export const QUICK = ' quick'
/** The prefix for the names of authenticated clients. Anonymous clients are named by their IP address instead. */
export const TOKEN_CLIENT = ' token '

/** How long client requests may run before they yield to the event loop. */
export const SLICE_MS = 5
/** While no client waits, how long requests may run without a queue in one iteration of the event loop. */
const UNQUEUED_MS = 1
/** The maximum number of client queues. Once it is reached, new client addresses share one queue. */
const MAX_QUEUES = 64
/** An event loop iteration that takes less time than this counts as idle. */
const IDLE_ITERATION_MS = 0.03
/** While connections wait to be accepted, the event loop gets up to this many times as long as the clients had. */
const ACCEPT_FACTOR = 4

interface Queue {
  readonly client: string
  readonly resumed: Set<() => void>
  readonly waiting: Set<() => void>
  usedMs: number
}

const queues = new Map<string, Queue>()
/**
 * The CPU time that a client would have used so far, if it had always received an equal share. A new client's `usedMs`
 * starts at this value instead of 0, so that the new client cannot starve existing clients.
 */
let fairShareMs = 0
let isRunning = false
let hasAccepted = false
/** When the first request ran without a queue in this iteration of the event loop. */
let unqueuedSince: number | undefined

/** Reports that a listener has accepted a connection, so that more may be waiting. */
export function onAccepted(): void {
  hasAccepted = true
}

/**
 * Returns whether a client may run at once, without {@link takeTurn}. That is so while no other client waits, and
 * requests have used little of this iteration of the event loop.
 */
export function mayRunNow(): boolean {
  if (isRunning) return false
  if (unqueuedSince !== undefined) return performance.now() - unqueuedSince < UNQUEUED_MS
  unqueuedSince = performance.now()
  setImmediate(() => (unqueuedSince = undefined))
  return true
}

/**
 * Waits until it is a client's turn on the event loop, or until the signal aborts. The client that has used the least
 * time goes first (weighted fair queueing). A turn ends when the caller next waits for I/O.
 *
 * @param isResuming - Whether the caller is resuming a task. Resumed tasks run before the client's new tasks.
 */
export function takeTurn(name = '', signal?: AbortSignal, isResuming = false): Promise<void> {
  if (signal?.aborted === true) return Promise.resolve()
  const client = name.startsWith(' ') || queues.has(name) || queues.size < MAX_QUEUES ? name : ''
  const queue = queues.get(client) ?? { client, resumed: new Set(), waiting: new Set(), usedMs: fairShareMs }
  const tasks = isResuming ? queue.resumed : queue.waiting
  queues.set(client, queue)
  if (!isRunning) void run()
  return new Promise((resolve) => {
    const start = (): void => {
      tasks.delete(start)
      signal?.removeEventListener('abort', start)
      resolve()
    }
    tasks.add(start)
    signal?.addEventListener('abort', start)
  })
}

async function run(): Promise<void> {
  isRunning = true
  for (let busyMs = 0; queues.size > 0; ) {
    await yieldToLoop(busyMs)
    const startedAt = performance.now()
    for (busyMs = 0; queues.size > 0 && busyMs < SLICE_MS; busyMs = performance.now() - startedAt) await runNext()
  }
  isRunning = false
}

async function runNext(): Promise<void> {
  const queue = [...queues.values()].reduce((least, each) => (each.usedMs < least.usedMs ? each : least))
  const { resumed, waiting } = queue
  const [start] = resumed.size > 0 ? resumed : waiting
  const startedAt = performance.now()
  start?.()
  await new Promise((resolve) => process.nextTick(resolve)) // after all microtasks that the task has caused
  const ms = performance.now() - startedAt
  queue.usedMs += ms
  fairShareMs += ms / queues.size
  if (resumed.size + waiting.size === 0) queues.delete(queue.client)
}

/**
 * Lets the event loop run until it is idle, or for as long as the clients have run. Node.js accepts only one connection
 * per port and loop iteration, so the loop gets more time while it accepts connections. Otherwise, a flood would fill
 * every port's queue, and members could not connect.
 */
async function yieldToLoop(busyMs: number): Promise<void> {
  const yieldedAt = performance.now()
  for (let startedAt = yieldedAt; ; ) {
    hasAccepted = false
    await nextIteration()
    const now = performance.now()
    if (now - startedAt <= IDLE_ITERATION_MS || now - yieldedAt >= busyMs * (hasAccepted ? ACCEPT_FACTOR : 1)) return
    startedAt = now
  }
}
