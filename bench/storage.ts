import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { LmdbStorage } from '../packages/hearsay/src/platform/storage/lmdb-storage.ts'
import { MemoryStorage, type RecordStorage } from '../packages/hearsay/src/protocols/state/index.ts'

const SECONDS = 2
const KEYS = 10_000
const RECORD = new Uint8Array(200)

/** `npm run bench -- storage`: measures durable 200-byte writes per second, on disk and in memory. */
const folder = await mkdtemp(join(tmpdir(), 'hearsay-bench-'))
const disk = await LmdbStorage.open(folder, { onFailure: (error) => process.stderr.write(`${error.message}\n`) })
for (const inFlight of [1, 10, 100, 1000]) {
  const [onDisk, inMemory] = [
    await writesPerSecond(disk, inFlight),
    await writesPerSecond(new MemoryStorage(), inFlight),
  ]
  const rates = `${onDisk.toFixed(0)}/s on disk, ${inMemory.toFixed(0)}/s in memory`
  process.stdout.write(`${inFlight} in flight: ${rates}, ratio 1:${(inMemory / onDisk).toFixed(0)}\n`)
}
await disk.close()
await rm(folder, { recursive: true })

/** Runs `inFlight` concurrent writers, each of which waits for its previous write to be durable. */
async function writesPerSecond(storage: RecordStorage, inFlight: number): Promise<number> {
  const end = performance.now() + SECONDS * 1000
  let writes = 0
  const write = async (): Promise<void> => {
    while (performance.now() < end) {
      await new Promise<void>((resolve) => storage.write([[`key/${writes++ % KEYS}`, RECORD]], resolve))
    }
  }
  await Promise.all(Array.from({ length: inFlight }, write))
  return writes / SECONDS
}
