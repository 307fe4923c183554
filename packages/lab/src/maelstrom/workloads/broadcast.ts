import * as v from 'valibot'
import type { Body } from '../envelope.ts'
import { anyValue, parseFields, notSupported, type Reply, type Workload, type WorkloadContext } from '../workload.ts'
import { ValueSet } from './value-set.ts'

const message = v.object({ message: anyValue })
const topologyRequest = v.object({ topology: v.record(v.string(), v.array(v.string())) })

/**
 * The `broadcast` workload: every value reaches all nodes. Nodes acknowledge Maelstrom's suggested topology but do not
 * use it.
 */
export class BroadcastWorkload implements Workload {
  readonly #values = new ValueSet()
  readonly #context: WorkloadContext

  constructor(context: WorkloadContext) {
    this.#context = context
  }

  request(body: Body): Reply {
    switch (body.type) {
      case 'broadcast':
        return this.#broadcast(body)
      case 'read':
        return { type: 'read_ok', messages: this.#values.list() }
      case 'topology':
        parseFields(topologyRequest, body)
        return { type: 'topology_ok' }
      default:
        throw notSupported(body)
    }
  }

  onUpdate(update: unknown): void {
    const read = v.safeParse(message, update)
    if (read.success) this.#values.add(read.output.message)
  }

  #broadcast(body: Body): Reply {
    const read = parseFields(message, body)
    this.#values.checkCapacity()
    if (!this.#values.has(read.message)) this.#context.publish({ message: read.message })
    return { type: 'broadcast_ok' }
  }
}
