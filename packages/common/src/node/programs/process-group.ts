import { spawnSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'

/** The delay between SIGTERM and SIGKILL, in milliseconds. */
const GRACE_MS = 3000
const POLL_INTERVAL_MS = 20

/** A program and its descendants, except those that left the group with `setsid`. */
export class ProcessGroup {
  readonly #id: number
  #termination: Promise<void> | undefined

  /** @param id - The pid of the group leader. */
  constructor(id: number) {
    this.#id = id
  }

  /** Waits up to `ms` milliseconds for all processes to exit. Resolves to `true` if any process is still running. */
  async isRunningAfter(ms: number): Promise<boolean> {
    const deadline = performance.now() + ms
    while (this.#send(0)) {
      if (performance.now() >= deadline) return true
      await sleep(POLL_INTERVAL_MS)
    }
    return false
  }

  /** Sends SIGTERM to the group. Sends SIGKILL if the group is still running after the grace period. */
  terminate(): Promise<void> {
    this.#termination ??= this.#terminate()
    return this.#termination
  }

  async #terminate(): Promise<void> {
    if (this.#send('SIGTERM') && (await this.isRunningAfter(GRACE_MS))) this.#send('SIGKILL')
  }

  /** Sends SIGKILL to the group. */
  kill(): void {
    this.#send('SIGKILL')
  }

  /** Signals the group and returns whether any process received the signal. */
  #send(signal: NodeJS.Signals | 0): boolean {
    try {
      if (process.platform !== 'win32') return process.kill(-this.#id, signal)
      // Windows has neither groups nor signals, but can end the descendants of a program that is still running.
      process.kill(this.#id, 0)
      return (
        signal === 0 || spawnSync('taskkill', ['/pid', `${this.#id}`, '/t', '/f'], { windowsHide: true }).status === 0
      )
    } catch {
      return false
    }
  }
}
