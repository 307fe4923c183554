import { setTimeout as sleep } from 'node:timers/promises'
import { HearsayError } from 'hearsay-common'
import type { HealingReport } from '../../../../packages/hearsay/src/features/partition/partition-api.ts'
import type { ReplicatedStore } from '../../../../packages/hearsay/src/features/store/replicated-store.ts'
import { createDataNode } from '../../../support/data-node.ts'

/** The configuration of a writer process. */
export interface WriterPlan {
  readonly name: string
  readonly address: string
  readonly join: readonly string[]
  readonly members: number
}

/** A line of a writer's output. Times are in milliseconds since the Unix epoch, on a clock that all writers share. */
export type WriterLine =
  /** Writes are now accepted, or rejected with this code. */
  | { readonly type: 'writes'; readonly at: number; readonly code: string }
  /** The number of members that the writer lists as failed. */
  | { readonly type: 'failed'; readonly at: number; readonly members: number }
  | { readonly type: 'healed'; readonly at: number; readonly report: HealingReport }
  | { readonly type: 'state'; readonly digest: string; readonly fetched: number }

/** The code that is reported for accepted writes. */
export const ACCEPTED = 'accepted'
const WRITE_MS = 100
/** A fixed key is safe here: the namespaces are isolated. */
const KEY = Buffer.alloc(32, 1).toString('base64')

/** Writes periodically until SIGUSR2, and reports when writes start or stop being accepted. */
export async function runWriter({ name, address, join, members }: WriterPlan): Promise<void> {
  const partition = { expected: members, policy: 'read-only-minority' } as const
  const node = await createDataNode({ name, bind: address, join, key: KEY, partition })
  const store = await node.store('orders', { policy: 'read-only-minority' })
  const printFailed = (): void => {
    const failed = node.members().filter(({ status }) => status === 'failed')
    print({ type: 'failed', at: Date.now(), members: failed.length })
  }
  node.on('fail', printFailed)
  node.on('healed', (report) => print({ type: 'healed', at: Date.now(), report }))
  let isWriting = true
  process.once('SIGUSR2', () => {
    isWriting = false
  })
  for (let i = 0, before = ''; ; i++) {
    const code = isWriting ? await tryToWrite(store, `${name}/${i}`) : before
    if (code !== before) print({ type: 'writes', at: Date.now(), code })
    before = code
    const fetched = node.stores()[0]?.fetched.records ?? 0
    print({ type: 'state', digest: store.digest, fetched })
    await sleep(WRITE_MS)
  }
}

async function tryToWrite(store: ReplicatedStore, key: string): Promise<string> {
  try {
    await store.set(key, 'x')
    return ACCEPTED
  } catch (error) {
    if (error instanceof HearsayError) return error.code
    throw error
  }
}

function print(line: WriterLine): void {
  process.stdout.write(`${JSON.stringify(line)}\n`)
}
