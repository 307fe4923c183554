import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Rng } from 'hearsay-common'
import { checkStorage } from './check-storage.ts'
import { CrashDisk } from './crash-disk.ts'
import { eventsIn } from './trace.ts'
import { StorageChecker } from './workload.ts'

/** The strace log of a workload, and a folder in which to rebuild disk images. */
export interface ImagesPlan {
  readonly log: string
  readonly folder: string
}

/** The outcome of checking all disk images. */
export interface ImagesResult {
  readonly images: number
  /** The number of completed flushes, each of which also yields an image. */
  readonly flushes: number
  readonly acknowledged: number
  /** One message per invalid image. */
  readonly failures: readonly string[]
}

/** Simulates a power loss after every write and flush, and checks the resulting image. */
async function tryImages({ log, folder }: ImagesPlan): Promise<ImagesResult> {
  const disk = new CrashDisk()
  const checker = new StorageChecker()
  const rng = new Rng(1)
  const failures: string[] = []
  let images = 0
  let flushes = 0
  let acknowledged = 0
  let isNamed = false
  for await (const event of eventsIn(log)) {
    disk.onEvent(event)
    if (event.type === 'acknowledged') acknowledged = event.batch
    if (event.type === 'named') {
      isNamed = true
      if (disk.unflushed > 0) failures.push('the file was renamed before it was flushed')
    }
    if (!isNamed || (event.type !== 'written' && event.type !== 'flushed')) continue
    if (event.type === 'flushed') flushes++
    images++
    writeFileSync(join(folder, 'records.mdb'), disk.image(rng))
    const problem = await checkStorage(checker, folder, acknowledged)
    if (problem !== undefined) failures.push(`image ${images}, after ${flushes} flushes: ${problem}`)
  }
  return { images, flushes, acknowledged, failures }
}

const result = await tryImages(JSON.parse(process.argv[2] ?? '{}') as ImagesPlan)
process.stdout.write(JSON.stringify(result))
