import assert from 'node:assert/strict'
import { randomInt } from 'hearsay-common'
import type { ShardedMap } from '../../../packages/hearsay/src/plugins.ts'
import { pick, randomStream, SECOND } from '../../simulation/whole-node/plan.ts'
import { Counters, codeOf, KEYS } from './counters.ts'
import { type Machine, type MachineOptions, Site, type Worker } from './site.ts'

/** How long a call may wait after a process has exited, and after a machine has gone silent. */
export const WAIT_MS = { exit: 1000, silence: 8000 } as const
/** After this time, a member without a quorum knows it. */
export const VERDICT_MS: number = 12 * SECOND
/** Matches the error of a member that misses some voters. */
const MISSING: RegExp = /no quorum.*hearsay take-over/

const REQUEST_INTERVAL_MS = 100
const PROMPT_MS = 100
/** For how long the calls of a member without a quorum may wait. */
const OUTAGE_MS = 30 * SECOND

/** One scripted situation. It throws if the cluster does not behave as it must. */
export type Scenario = (trial: Trial) => Promise<void>

interface Call {
  readonly worker: Worker
  readonly startedAt: number
  endedAt?: number
  error?: unknown
}

/** A {@link Site} under load, with assertions on who serves. */
export class Trial extends Site {
  counters: Counters = new Counters()
  readonly #random: () => number
  readonly #calls: Call[] = []
  #stopLoad = (): void => {}

  constructor(seed: number, size: number) {
    super(seed, size)
    this.#random = randomStream(seed, 'load')
  }

  /** Starts a server for each name, oldest first, and then the load. All of them are seeds. */
  async servers<const N extends readonly string[]>(
    names: N,
    optionsOf: (name: string) => MachineOptions = () => ({}),
  ): Promise<{ -readonly [I in keyof N]: Machine }> {
    const machines: Machine[] = []
    this.seeds = names
    for (const name of names) machines.push(await this.add(name, optionsOf(name)))
    await this.launch(machines)
    return machines as { -readonly [I in keyof N]: Machine }
  }

  /** Starts machines for the first time, oldest first, and then the load. */
  async launch(machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) {
      await this.start(machine)
      await this.net.advance(SECOND / 5)
    }
    await this.serves(machines)
    this.startLoad()
    await this.net.advance(10 * SECOND + randomInt(this.#random, SECOND))
  }

  /** Lets random workers read and increment random keys. */
  startLoad(): void {
    this.#stopLoad()
    this.#stopLoad = this.net.setInterval(() => {
      const workers = this.machines.flatMap((machine) => machine.workers).filter(({ takesRequests }) => takesRequests)
      if (workers.length === 0) return
      const call: Call = { worker: pick(workers, this.#random), startedAt: this.net.now }
      this.#calls.push(call)
      void this.call(call.worker, pick(['read', 'increment'], this.#random), pick(KEYS, this.#random))
        .catch((error: unknown) => (call.error = error))
        .then(() => (call.endedAt = this.net.now))
    }, REQUEST_INTERVAL_MS)
  }

  /** Stops the load, and waits for its last calls. */
  async stopLoad(): Promise<void> {
    this.#stopLoad()
    await this.net.until(() => this.#calls.every(({ endedAt }) => endedAt !== undefined), 40 * SECOND, 100)
  }

  /** Lets a long time pass. */
  async skip(ms: number): Promise<void> {
    await this.stopLoad()
    await this.net.fastForward(ms)
    this.startLoad()
  }

  call({ node, map }: Worker, kind: 'read' | 'increment', key: string): Promise<void> {
    return this.counters[kind](map as ShardedMap<number>, key, `at ${Math.round(this.net.now)} ms, ${node.name}`)
  }

  /** Reads and increments every key on a worker. Returns the errors. */
  async tryKeys(worker: Worker): Promise<unknown[]> {
    const calls = KEYS.flatMap((key) => [this.call(worker, 'read', key), this.call(worker, 'increment', key)])
    const results = await this.net.settle(Promise.allSettled(calls))
    return results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []))
  }

  /** Waits until the readiness probes of some machines pass. */
  async ready(machines: readonly Machine[], withinMs: number = 20 * SECOND): Promise<void> {
    const unready = (): Worker | undefined => workersOf(machines).find(({ probes }) => !probes.ready().ok)
    await this.net.until(() => unready() === undefined, withinMs, 100).catch(unlessTimeout)
    const worker = unready()
    if (worker !== undefined) assert.fail(`${await describe(worker)}, but must be ready within ${withinMs} ms`)
  }

  /** Asserts that some machines become ready, and then serve every key. */
  async serves(machines: readonly Machine[], withinMs?: number): Promise<void> {
    await this.ready(machines, withinMs)
    for (const worker of workersOf(machines)) {
      const errors = await this.tryKeys(worker)
      if (errors.length > 0)
        assert.fail(`${await describe(worker)}, and fails ${errors.length} calls: ${String(errors[0])}`)
    }
    this.assertRight()
  }

  /**
   * Asserts that some machines are alive but not ready, and answer no call. Their calls may wait for the rest of an
   * outage's first 30 seconds, and must then fail at once.
   */
  refuses(machines: readonly Machine[], message: RegExp = MISSING, code = 'ERR_NO_QUORUM'): Promise<void> {
    return this.#assertRefusal(machines, message, code, 503)
  }

  /** Like {@link refuses}, for containers whose copies are current. They stay ready, so that no platform replaces them. */
  waitsReady(machines: readonly Machine[]): Promise<void> {
    return this.#assertRefusal(machines, MISSING, 'ERR_NO_QUORUM', 200)
  }

  async #assertRefusal(machines: readonly Machine[], message: RegExp, code: string, readiness: number): Promise<void> {
    for (const worker of workersOf(machines))
      assert.deepEqual(
        [worker.probes.live().status, worker.probes.ready().status],
        [200, readiness],
        await describe(worker),
      )
    for (const worker of workersOf(machines)) {
      const state = await describe(worker)
      // An outage is reported after it has begun, so its calls stop waiting within this time.
      const waitMs =
        (worker.warnedAt.get('ERR_NO_QUORUM') ?? worker.warnedAt.get(code) ?? -Infinity) + OUTAGE_MS - this.net.now
      if (waitMs > 0) {
        const deadline = this.net.now + waitMs + PROMPT_MS
        assert.equal((await this.tryKeys(worker)).length, 2 * KEYS.length, `${state}, and has answered some calls`)
        assert.ok(this.net.now <= deadline, `${state}, and its calls wait beyond the outage's first 30 seconds`)
      }
      const startedAt = this.net.now
      const errors = await this.tryKeys(worker)
      this.assertRight()
      assert.equal(errors.length, 2 * KEYS.length, `${state}, and has answered some calls`)
      for (const error of errors)
        assert.ok(
          codeOf(error) === 'ERR_EMPTY_RING' && message.test(String(error)),
          `${state}, and fails with ${String(error)}`,
        )
      assert.ok(this.net.now - startedAt <= PROMPT_MS, `${state}, and fails after ${this.net.now - startedAt} ms`)
      assert.deepEqual([worker.probes.live().status, worker.probes.ready().status], [200, readiness], state)
      assert.ok(
        worker.node.findings().some((finding) => finding.code === code),
        `${state}, without the finding ${code}`,
      )
    }
  }

  /** Asserts that no call on some machines fails during an action, or takes longer than `maxWaitMs`. */
  async undisturbed(machines: readonly Machine[], maxWaitMs: number, action: () => Promise<unknown>): Promise<void> {
    const first = this.#calls.length
    await action()
    await this.net.advance(maxWaitMs + SECOND)
    for (const { worker, startedAt, endedAt = this.net.now, error } of this.#calls.slice(first)) {
      if (!machines.includes(worker.machine) || !worker.takesRequests) continue
      const call = `a call on ${worker.node.name} at ${Math.round(startedAt)} ms`
      assert.ok(error === undefined, `${call} has failed with ${codeOf(error ?? '')}: ${String(error)}`)
      assert.ok(endedAt - startedAt <= maxWaitMs, `${call} has waited for ${Math.round(endedAt - startedAt)} ms`)
    }
    await this.serves(machines)
  }

  /** Accepts the keys as a machine has them now. Returns how many are old, and how many are absent. */
  async acceptLoss(machine: Machine): Promise<{ readonly old: number; readonly absent: number }> {
    const map = machine.workers[0]?.map as ShardedMap<number>
    const fates = await this.net.settle(Promise.all(KEYS.map((key) => this.counters.rebase(map, key))))
    const count = (fate: string): number => fates.filter((other) => other === fate).length
    return { old: count('old'), absent: count('absent') }
  }

  /** Returns the machines that vote, as one machine sees them. */
  votersOf({ workers }: Machine): string[] {
    return (workers[0] as Worker).node.quorum.status().voters.map(({ name }) => name.replace(/-\d+$/, ''))
  }

  /** Asserts that no call so far has had a wrong answer. */
  assertRight(): void {
    const { violations } = this.counters
    assert.ok(violations.length === 0, `${violations.length} wrong answers, of which the first: ${violations[0]}`)
  }
}

/** Runs a scenario, and returns the number of answers that it has checked. */
export async function runScenario(scenario: Scenario, seed: number, workers: number): Promise<number> {
  const trial = new Trial(seed, workers)
  try {
    await scenario(trial)
    trial.assertRight()
  } catch (error) {
    if (error instanceof Error) error.message += ` (at ${Math.round(trial.net.now)} ms)`
    throw error
  }
  return trial.counters.answers
}

function workersOf(machines: readonly Machine[]): Worker[] {
  return machines.flatMap(({ workers }) => workers).filter(({ map }) => map !== undefined)
}

async function describe({ node, probes }: Worker): Promise<string> {
  const findings = node.findings().map(({ code, message }) => `${code}: ${message}`)
  return `${node.name} answers /readyz with "${(await probes.ready().text()).trim()}" [${findings.join('; ')}]`
}

function unlessTimeout(error: unknown): void {
  if (codeOf(error) !== 'ERR_TIMEOUT') throw error
}
