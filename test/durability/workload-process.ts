import { writeSync } from 'node:fs'
import { LmdbStorage } from '../../packages/hearsay/src/platform/storage/lmdb-storage.ts'
import { batchOf, lastBatchIn } from './workload.ts'

/** The parameters of a write workload. */
export interface WorkloadPlan {
  readonly folder: string
  /** The number of unacknowledged batches at any time. */
  readonly inFlight: number
  readonly batches: number
}

/** Writes a line synchronously, so that it is not lost if the process is killed. */
function print(text: string): void {
  writeSync(1, `${text}\n`)
}

/** Continues after the last stored batch and prints the number of each acknowledged batch. */
async function runWorkload({ folder, inFlight, batches }: WorkloadPlan): Promise<void> {
  print('opening')
  const onFailure = ({ code }: { readonly code: string }): void => {
    print(code)
    void storage.close()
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
