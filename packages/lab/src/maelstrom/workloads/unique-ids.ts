import type { Body } from '../envelope.ts'
import { notSupported, type Reply, type Workload, type WorkloadContext } from '../workload.ts'

/** The `unique-ids` workload: combines the node's instance id with a counter, so it needs no coordination. */
export class UniqueIds implements Workload {
  readonly #instanceId: string
  #last = 0

  constructor({ instanceId }: WorkloadContext) {
    this.#instanceId = instanceId
  }

  request(body: Body): Reply {
    if (body.type !== 'generate') throw notSupported(body)
    return { type: 'generate_ok', id: `${this.#instanceId}-${++this.#last}` }
  }

  onUpdate(): void {}
}
