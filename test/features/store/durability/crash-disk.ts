import { randomInt, type Rng } from 'hearsay-common'
import type { DiskEvent, DiskWrite } from './trace.ts'

/** The disk's atomic write unit in bytes. */
const SECTOR = 512

/** A disk model for power loss, in which any subset of the unflushed sectors may survive. */
export class CrashDisk {
  #flushed: Buffer = Buffer.alloc(0)
  #unflushed: DiskWrite[] = []

  /** The number of unflushed writes. */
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
   * Returns a possible disk image after a power loss. Each sector holds its flushed contents or those of a later write.
   * Sectors that were never written hold zeros.
   */
  image(rng: Rng): Buffer {
    const random = (bound: number): number => randomInt(() => rng.next(), bound)
    const survivalQuarters = random(5) // the survival probability of an unflushed sector, in quarters
    let image: Buffer = Buffer.from(this.#flushed)
    for (const write of this.#unflushed) {
      for (let start = write.offset; start < endOf(write); start = (Math.floor(start / SECTOR) + 1) * SECTOR) {
        if (random(4) >= survivalQuarters) continue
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
