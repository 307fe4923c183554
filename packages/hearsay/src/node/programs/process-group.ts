import { setTimeout as sleep } from 'node:timers/promises'

/** Between being asked to end and being ended, ms. Our choice. */
const GRACE_MS = 3000
const LOOK_MS = 20

/** A program and all that it has started, as far as they have not gone their own way (`setsid`). */
export class ProcessGroup {
  readonly #id: number
  #ending: Promise<void> | undefined

  /** @param id of the process that leads it */
  constructor(id: number) {
    this.#id = id
  }

  /** Whether anybody is still there after so many milliseconds. Answers at once when nobody is. */
  async lasts(ms: number): Promise<boolean> {
    const until = performance.now() + ms
    while (this.#send(0)) {
      if (performance.now() >= until) return true
      await sleep(LOOK_MS)
    }
    return false
  }

  /** Asks all to end (SIGTERM), and ends those who do not (SIGKILL). */
  end(): Promise<void> {
    this.#ending ??= this.#end()
    return this.#ending
  }

  async #end(): Promise<void> {
    if (this.#send('SIGTERM') && (await this.lasts(GRACE_MS))) this.#send('SIGKILL')
  }

  /** @returns whether there was anybody to get it */
  #send(signal: NodeJS.Signals | 0): boolean {
    try {
      return process.kill(-this.#id, signal)
    } catch {
      return false
    }
  }
}
