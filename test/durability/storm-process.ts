import { writeSync } from 'node:fs'
import { LmdbStorage } from '../../packages/hearsay/src/node/stores/lmdb-storage.ts'
import { batchOf, lastBatchIn } from './storm.ts'

/** What a storm writes to, and how much. */
export interface StormPlan {
  readonly folder: string
  /** Batches that are written and not acknowledged, at any time. */
  readonly inFlight: number
  readonly batches: number
}

/** What is said has left the process at once, whatever becomes of it. */
function say(text: string): void {
  writeSync(1, `${text}\n`)
}

/** Goes on where the last storm has ended, and says the number of each batch that is acknowledged. */
async function rage({ folder, inFlight, batches }: StormPlan): Promise<void> {
  say('opening')
  const onFailure = ({ code }: { readonly code: string }): void => {
    say(code)
    void storage.close()
  }
  const storage = await LmdbStorage.open(folder, { onFailure })
  let next = lastBatchIn(storage) + 1
  const last = next + batches - 1
  const write = (): void => {
    const n = next++
    storage.write(batchOf(n), () => {
      say(`${n}`)
      if (n === last) void storage.close()
      else if (next <= last) write()
    })
  }
  for (let i = 0; i < inFlight; i++) write()
}

await rage(JSON.parse(process.argv[2] ?? '{}') as StormPlan)
