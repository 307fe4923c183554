import { rmSync, writeFileSync, writeSync } from 'node:fs'
import { LmdbStorage } from '../../../../packages/hearsay/src/platform/storage/lmdb-storage.ts'
import { batchOf, lastBatchIn } from './workload.ts'

/** The parameters of a write workload. */
export interface WorkloadPlan {
  readonly folder: string
  /** The number of unacknowledged batches at any time. */
  readonly inFlight: number
  readonly batches: number
  /** The size of a file that is removed at the first failure, after which the workload continues. */
  readonly ballastBytes?: number
}

/** Writes a line synchronously, so that it is not lost if the process is killed. Waits while the pipe is full. */
function print(text: string): void {
  for (;;) {
    try {
      return void writeSync(1, `${text}\n`)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error
    }
  }
}

/** Continues after the last stored batch and prints the number of each acknowledged batch. */
async function runWorkload({ folder, inFlight, batches, ballastBytes }: WorkloadPlan): Promise<void> {
  print('opening')
  let ballast = ballastBytes === undefined ? undefined : `${folder}/ballast`
  if (ballast !== undefined) writeFileSync(ballast, new Uint8Array(ballastBytes ?? 0))
  const onFailure = ({ code }: { readonly code: string }): void => {
    print(code)
    if (ballast === undefined) return void storage.close()
    rmSync(ballast)
    ballast = undefined
    void storage.retry().then(() => print('recovered'))
  }
  const storage = await LmdbStorage.open(folder, { onFailure })
  let next = lastBatchIn(storage) + 1
  const last = next + batches - 1
  const write = (): void => {
    const n = next++
    storage.write(batchOf(n), () => {
      print(`${n}`)
      if (n === last) void storage.close()
      else if (next <= last) write()
    })
  }
  for (let i = 0; i < inFlight; i++) write()
}

await runWorkload(JSON.parse(process.argv[2] ?? '{}') as WorkloadPlan)
