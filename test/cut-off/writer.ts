import { setTimeout as sleep } from 'node:timers/promises'
import { createNode } from '../../packages/hearsay/src/node/create-node.ts'
import { HearsayError } from '../../packages/hearsay/src/node/errors.ts'
import type { HealingReport } from '../../packages/hearsay/src/node/partition-api.ts'
import type { ReplicatedStore } from '../../packages/hearsay/src/node/stores/replicated-store.ts'

/** What a process does whose writes may be refused. */
export interface WriterPlan {
  readonly name: string
  readonly address: string
  readonly join: readonly string[]
  readonly members: number
}

/** A line that such a process writes. Times are ms since 1970; all have one clock. */
export type WriterLine =
  /** Writes are taken from now on, or refused with this code. */
  | { readonly type: 'writes'; readonly at: number; readonly code: string }
  /** So many members are dead for it. */
  | { readonly type: 'failed'; readonly at: number; readonly members: number }
  | { readonly type: 'healed'; readonly at: number; readonly report: HealingReport }
  | { readonly type: 'state'; readonly digest: string; readonly fetched: number }

/** What is said of writes that are taken. */
export const TAKEN = 'taken'
const WRITE_MS = 100
/** Namespaces that nobody else can reach. */
const KEY = Buffer.alloc(32, 1).toString('base64')

/** Writes now and then until SIGUSR2, and tells when writes begin or cease to be taken. */
export async function runWriter({ name, address, join, members }: WriterPlan): Promise<void> {
  const partition = { expected: members, policy: 'read-only-minority' } as const
  const node = await createNode({ name, bind: address, join, key: KEY, partition })
  const store = await node.store('orders', { policy: 'read-only-minority' })
  const tellFailed = (): void => {
    const failed = node.members().filter(({ status }) => status === 'failed')
    tell({ type: 'failed', at: Date.now(), members: failed.length })
  }
  node.on('fail', tellFailed)
  node.on('healed', (report) => tell({ type: 'healed', at: Date.now(), report }))
  let isWriting = true
  process.once('SIGUSR2', () => {
    isWriting = false
  })
  for (let i = 0, before = ''; ; i++) {
    const code = isWriting ? await tryToWrite(store, `${name}/${i}`) : before
    if (code !== before) tell({ type: 'writes', at: Date.now(), code })
    before = code
    const fetched = node.stores()[0]?.fetched.records ?? 0
    tell({ type: 'state', digest: store.digest, fetched })
    await sleep(WRITE_MS)
  }
}

async function tryToWrite(store: ReplicatedStore, key: string): Promise<string> {
  try {
    await store.set(key, 'x')
    return TAKEN
  } catch (error) {
    if (error instanceof HearsayError) return error.code
    throw error
  }
}

function tell(line: WriterLine): void {
  process.stdout.write(`${JSON.stringify(line)}\n`)
}
