import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Rng } from '../../packages/hearsay/src/base/rng.ts'
import { CrashDisk } from './crash-disk.ts'
import { judgeStore } from './judge-store.ts'
import { Judge } from './storm.ts'
import { eventsIn } from './trace.ts'

/** Where the trace of a storm is, and where its storages may be built anew. */
export interface ImagesPlan {
  readonly log: string
  readonly folder: string
}

/** What came of it. */
export interface ImagesResult {
  readonly images: number
  /** Flushes that had ended: after each there is an image, too. */
  readonly flushes: number
  readonly acknowledged: number
  /** What was wrong, image by image. */
  readonly failures: readonly string[]
}

/** Lets the power go after everything that was written or flushed, and looks at what is there then. */
async function tryImages({ log, folder }: ImagesPlan): Promise<ImagesResult> {
  const disk = new CrashDisk()
  const judge = new Judge()
  const rng = new Rng(1)
  const failures: string[] = []
  let [images, flushes, acknowledged, isNamed] = [0, 0, 0, false]
  for await (const event of eventsIn(log)) {
    disk.onEvent(event)
    if (event.type === 'acknowledged') acknowledged = event.batch
    if (event.type === 'named') {
      isNamed = true
      if (disk.unflushed > 0) failures.push('the file had its name before it was flushed')
    }
    if (!isNamed || (event.type !== 'written' && event.type !== 'flushed')) continue
    if (event.type === 'flushed') flushes++
    images++
    writeFileSync(join(folder, 'records.mdb'), disk.image(rng))
    const wrong = await judgeStore(judge, folder, acknowledged)
    if (wrong !== undefined) failures.push(`image ${images}, after ${flushes} flushes: ${wrong}`)
  }
  return { images, flushes, acknowledged, failures }
}

const result = await tryImages(JSON.parse(process.argv[2] ?? '{}') as ImagesPlan)
process.stdout.write(JSON.stringify(result))
