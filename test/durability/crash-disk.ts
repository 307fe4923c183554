import { below, type Rng } from '../../packages/hearsay/src/base/rng.ts'
import type { DiskEvent, DiskWrite } from './trace.ts'

/** What a disk writes whole or not at all. */
const SECTOR = 512

/** A disk that may lose its power at any time: of what was not flushed it has then any part, whatever came first. */
export class CrashDisk {
  #flushed: Buffer = Buffer.alloc(0)
  #unflushed: DiskWrite[] = []

  /** Writes that a power loss would endanger. */
  get unflushed(): number {
    return this.#unflushed.length
  }

  onEvent(event: DiskEvent): void {
    if (event.type === 'written') this.#unflushed.push(event.write)
    if (event.type !== 'flushed') return
    for (const write of event.writes) {
      this.#flushed = grown(this.#flushed, endOf(write))
      write.bytes.copy(this.#flushed, write.offset)
    }
    this.#unflushed = this.#unflushed.filter((write) => !event.writes.includes(write))
  }

  /**
   * What is there after a power loss: each sector as it was flushed, or as one of the later writes has it. Between
   * sectors that were written there may be some that were not, which hold zeros.
   */
  image(rng: Rng): Buffer {
    const random = (bound: number): number => below(() => rng.next(), bound)
    const luck = random(5) // of four: from none of what was not flushed to all
    let image: Buffer = Buffer.from(this.#flushed)
    for (const write of this.#unflushed) {
      for (let start = write.offset; start < endOf(write); start = (Math.floor(start / SECTOR) + 1) * SECTOR) {
        if (random(4) >= luck) continue
        const end = Math.min(endOf(write), (Math.floor(start / SECTOR) + 1) * SECTOR)
        image = grown(image, end)
        write.bytes.copy(image, start, start - write.offset, end - write.offset)
      }
    }
    return image
  }
}

function endOf({ offset, bytes }: DiskWrite): number {
  return offset + bytes.length
}

function grown(buffer: Buffer, length: number): Buffer {
  return buffer.length >= length ? buffer : Buffer.concat([buffer], length)
}
