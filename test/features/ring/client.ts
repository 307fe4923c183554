import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { monotonicNow } from '../../e2e/chaos/history.ts'
import { pace } from '../../e2e/chaos/pace.ts'
import { entryWriter } from '../../support/history-file.ts'
import type { Observation, Snapshot } from './history.ts'
import { type ShardingNode, ShardingWorkload } from './workload.ts'

/** The settings with which a real process runs the workload. */
export interface ShardingPlan {
  readonly client: number
  /** The folder for the histories. */
  readonly folder: string
  readonly keys: number
  readonly requestsPerStep: number
  readonly requireQuorum?: boolean
}

const STEP_MS = 50
const random = (): number => randomInt(2 ** 32)

/** Returns the path of a client's file. The singleton's entries have their own, which is read during the run. */
export function pathOf(folder: string, client: number, kind: 'entries' | 'tasks' | 'snapshots'): string {
  return join(folder, `sharding-${kind}-${client}.jsonl`)
}

/** Runs the workload in a real process. It does not wait for responses, so a stuck key does not reduce the load. */
export class ShardingClient {
  readonly workload: ShardingWorkload
  /** Appends a snapshot to the client's file. */
  readonly snapshot: () => void
  readonly #plan: ShardingPlan
  readonly #pending = new Set<Promise<void>>()
  #isStopped = false

  constructor(node: ShardingNode, plan: ShardingPlan) {
    const { client, folder, keys, requireQuorum = false } = plan
    const writeEntry = entryWriter<Observation>(pathOf(folder, client, 'entries'))
    const writeTask = entryWriter<Observation>(pathOf(folder, client, 'tasks'))
    const writeSnapshot = entryWriter<Snapshot>(pathOf(folder, client, 'snapshots'))
    const record = (observation: Observation): void =>
      (observation.type.startsWith('task') ? writeTask : writeEntry)(client, observation)
    this.#plan = plan
    this.workload = new ShardingWorkload(node, { client, keys, requireQuorum, now: monotonicNow, sleep, record })
    this.snapshot = () => writeSnapshot(client, this.workload.snapshot())
  }

  start(): void {
    void this.#keepRequesting()
  }

  /** Stops making requests, and waits for their responses. The client goes on serving. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#pending)
  }

  async #keepRequesting(): Promise<void> {
    while (!this.#isStopped) {
      for (let i = 0; i < this.#plan.requestsPerStep; i++) this.#track(this.workload.request(random))
      this.#track(this.workload.cache.act(random))
      await pace(STEP_MS)
    }
  }

  #track(call: Promise<void>): void {
    this.#pending.add(call)
    const onError = (error: { code?: string }): void => {
      if (error.code !== 'ERR_CLOSED' || !this.#isStopped) throw error
    }
    void call.catch(onError).then(() => this.#pending.delete(call))
  }
}
