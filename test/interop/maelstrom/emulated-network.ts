import { type Body, type Envelope, isDefinite, type WorkloadName } from '../../../packages/lab/src/maelstrom/index.ts'
import { NodeProcess } from './node-process.ts'

/** Options of an {@link EmulatedNetwork}. */
export interface EmulatedNetworkOptions {
  readonly workload: WorkloadName
  readonly nodes: number
  /** Samples the one-way latency of a message, in milliseconds. */
  readonly latency: () => number
  /** Extra command-line arguments for the nodes. */
  readonly args?: readonly string[]
}

/** A request that failed or timed out. */
export class CallError extends Error {
  /** Whether the operation definitely did not take effect. */
  readonly isDefinite: boolean

  constructor(code: number, text: string) {
    super(`error ${code}: ${text}`)
    this.name = 'CallError'
    this.isDefinite = isDefinite(code)
  }
}

interface Pending {
  readonly startedAt: number
  readonly resolve: (body: Body) => void
  readonly reject: (error: CallError) => void
  readonly timer: NodeJS.Timeout
}

/** Maelstrom's default for client requests is 5 s. */
const CALL_TIMEOUT_MS = 5000
/** Starting many processes at once can be slow. */
export const START_TIMEOUT_MS = 60_000
const CLIENT = 'c1'

/**
 * Emulates Maelstrom's network for real processes: it adds latency, drops messages across partitions and counts
 * messages.
 */
export class EmulatedNetwork {
  readonly nodes: readonly NodeProcess[]
  readonly #latency: () => number
  readonly #pending = new Map<number, Pending>()
  readonly #indexes: ReadonlyMap<string, number>
  #lastId = 0
  #partition: ReadonlySet<number> | undefined
  #messages = 0
  /** The response times of client requests, in milliseconds. */
  readonly responseMs: number[] = []

  private constructor({ workload, nodes, latency, args = [] }: EmulatedNetworkOptions) {
    this.#latency = latency
    const names = Array.from({ length: nodes }, (_, i) => `n${i}`)
    this.#indexes = new Map(names.map((name, i) => [name, i]))
    this.nodes = names.map((name) => new NodeProcess(name, workload, args, (message) => this.#onMessage(message)))
  }

  /** Starts the processes and waits until all have acknowledged `init`. */
  static async start(options: EmulatedNetworkOptions): Promise<EmulatedNetwork> {
    const network = new EmulatedNetwork(options)
    const node_ids = network.nodes.map(({ name }) => name)
    const init = (node_id: string, i: number): Promise<Body> =>
      network.call(i, { type: 'init', node_id, node_ids }, START_TIMEOUT_MS)
    try {
      await Promise.all(node_ids.map(init))
    } catch (error) {
      await network.stop()
      throw error
    }
    return network
  }

  /** The number of messages sent between nodes. */
  get messages(): number {
    return this.#messages
  }

  /** Sends a client request to a node, without latency. @throws CallError */
  call(node: number, request: Body, timeoutMs: number = CALL_TIMEOUT_MS): Promise<Body> {
    const msg_id = ++this.#lastId
    const startedAt = performance.now()
    return new Promise((resolve, reject) => {
      const timer = setTimeout(
        () => this.#fail(msg_id, new CallError(0, `no response within ${timeoutMs} ms`)),
        timeoutMs,
      )
      this.#pending.set(msg_id, { startedAt, resolve, reject, timer })
      this.nodes[node]?.send({ src: CLIENT, dest: undefined, body: { ...request, msg_id } })
    })
  }

  /** Partitions these nodes from the others until {@link heal} is called. */
  partition(nodes: Iterable<number>): void {
    this.#partition = new Set(nodes)
  }

  heal(): void {
    this.#partition = undefined
  }

  /** Stops all processes, and returns any problems with their exit codes or output. */
  async stop(): Promise<string[]> {
    const early = this.nodes.filter(({ exitCode }) => exitCode !== null)
    await Promise.all(this.nodes.map((node) => node.stop()))
    for (const { timer } of this.#pending.values()) clearTimeout(timer)
    const problems = early.map(({ name, exitCode, stderr }) => `${name} exited early (${exitCode}): ${stderr}`)
    for (const { name, exitCode, strayLines, stderr } of this.nodes) {
      if (exitCode !== 0) problems.push(`${name} exited with ${exitCode}: ${stderr}`)
      if (stderr !== '') problems.push(`${name} wrote to standard error: ${stderr}`)
      for (const line of strayLines) problems.push(`${name} wrote an invalid message: ${line.slice(0, 200)}`)
    }
    return problems
  }

  #onMessage(message: Envelope): void {
    const to = this.#indexes.get(message.dest ?? '')
    if (to === undefined) return this.#onResponse(message.body)
    this.#messages++
    const from = this.#indexes.get(message.src ?? '') ?? -1
    setTimeout(() => this.#arrive(from, to, message), this.#latency())
  }

  /** As in Maelstrom, a partition drops the messages that would arrive while it lasts. */
  #arrive(from: number, to: number, message: Envelope): void {
    if (this.#partition === undefined || this.#partition.has(from) === this.#partition.has(to))
      this.nodes[to]?.send(message)
  }

  #onResponse(body: Body): void {
    const id = body.in_reply_to ?? -1
    const pending = this.#pending.get(id)
    if (pending === undefined) return
    this.responseMs.push(performance.now() - pending.startedAt)
    if (body.type === 'error') return this.#fail(id, new CallError(Number(body['code']), JSON.stringify(body['text'])))
    clearTimeout(pending.timer)
    this.#pending.delete(id)
    pending.resolve(body)
  }

  #fail(id: number, error: CallError): void {
    const pending = this.#pending.get(id)
    clearTimeout(pending?.timer)
    this.#pending.delete(id)
    pending?.reject(error)
  }
}
