import { SocketBudget } from 'hearsay-common/io'
import { socketShare } from 'hearsay-common/node'
import { ConcurrencyLimit } from '../../concurrency-limit.ts'
import { formatGoDuration } from '../../consul/go-duration.ts'
import { TurnQueue } from '../../turn-queue.ts'
import { setDeadline } from '../deadline.ts'
import type { Check } from '../definitions.ts'
import type { CheckTls } from './check-tls.ts'
import { type CheckResult, failure, type Probe } from './probe.ts'

const MIN_INTERVAL_MS = 100
const STARTS_PER_TURN = 8
const LIMITS = { name: 'running checks', maxSockets: 10_000, maxSocketsPerHost: 10_000, maxBytes: 0 }

/** Maps each check type to a function that imports its probe. A probe's modules are thus loaded only on first use. */
const PROBES: Partial<Record<Check['type'], () => Promise<Probe>>> = {
  http: async () => (await import('./http.ts')).probeHttp,
  tcp: async () => (await import('./tcp.ts')).probeTcp,
  grpc: async () => (await import('./grpc.ts')).probeGrpc,
  script: async () => (await import('./script.ts')).probeScript,
}

/**
 * Runs probes periodically. Each check has at most one run in progress, and a run that hangs does not delay other
 * checks. If the CPU cannot keep up, checks run less often.
 */
export class ProbeScheduler {
  readonly #due = new TurnQueue(STARTS_PER_TURN)
  readonly #running = new Set<Promise<unknown>>()
  readonly #loaded = new Map<string, Promise<Probe>>()
  readonly #budget: SocketBudget
  /**
   * Reruns the probes that were canceled to free a socket for another probe. A rerun is not canceled that way again.
   */
  readonly #retries: ConcurrencyLimit
  readonly #tls: CheckTls
  readonly #ownerOf: (check: Check) => string

  /**
   * @param ownerOf - Returns the service that a check belongs to. When file descriptors run short, the scheduler finds
   *   the service that is running the most probes. It cancels that service's oldest probe, and queues it to run again.
   */
  constructor(tls: CheckTls, ownerOf: (check: Check) => string = () => '', maxRunning: number = socketShare('checks')) {
    this.#budget = new SocketBudget(LIMITS, () => 0, Math.ceil(maxRunning / 2))
    this.#retries = new ConcurrencyLimit(Math.ceil(maxRunning / 2))
    this.#tls = tls
    this.#ownerOf = ownerOf
  }

  /**
   * Starts a check at a random time within `staggerMs`.
   * @returns A function that stops the check.
   */
  start(check: Check, staggerMs: number, onResult: (result: CheckResult) => void): () => void {
    const intervalMs = Math.max(MIN_INTERVAL_MS, check.intervalMs ?? 0)
    let controller: AbortController | undefined
    let isStopped = false
    const finish = (result: CheckResult): void => {
      if (isStopped) return
      cancel = setDeadline(intervalMs, () => this.#due.add(run))
      onResult(result)
    }
    const run = (): void => {
      controller = new AbortController()
      const running: Promise<void> = this.#run(check, controller.signal)
        .then(finish)
        .finally(() => this.#running.delete(running))
      this.#running.add(running)
    }
    let cancel = setDeadline(Math.random() * Math.min(intervalMs, staggerMs), () => this.#due.add(run))
    return () => {
      isStopped = true
      cancel()
      this.#due.delete(run)
      controller?.abort()
    }
  }

  /** Resolves when the current runs have ended, and their programs have exited. */
  async idle(): Promise<void> {
    await Promise.all(this.#running)
  }

  async #run(check: Check, stopped: AbortSignal): Promise<CheckResult> {
    const evicted = new AbortController()
    const slot = this.#budget.add(this.#ownerOf(check), () => evicted.abort())
    const result = await this.#probe(check, AbortSignal.any([stopped, evicted.signal]))
    this.#budget.release(slot)
    return evicted.signal.aborted
      ? this.#retries.run(() => (stopped.aborted ? Promise.resolve(result) : this.#probe(check, stopped)))
      : result
  }

  async #probe(check: Check, stopped: AbortSignal): Promise<CheckResult> {
    const controller = new AbortController()
    const signal = AbortSignal.any([stopped, controller.signal])
    const timeoutMs = check.timeoutMs || (check.type === 'script' ? 30_000 : 10_000)
    let cancel: (() => void) | undefined
    try {
      const probe = this.#loaded.get(check.type) ?? (PROBES[check.type] as () => Promise<Probe>)()
      const run = await probe
      this.#loaded.set(check.type, probe)
      // The timeout starts after the probe's code has loaded, because loading can take seconds on a busy host.
      cancel = setDeadline(timeoutMs, () => controller.abort(`timed out after ${formatGoDuration(timeoutMs)}`))
      return await run(check, signal, this.#tls)
    } catch (error) {
      return failure(`${check.type} check`, error, signal)
    } finally {
      cancel?.()
    }
  }
}
