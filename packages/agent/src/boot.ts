import { readFileSync } from 'node:fs'
import { uptime } from 'node:os'

/**
 * Returns an id for the current boot of this host. On Linux, it is the kernel's boot id. On other systems, it is the
 * boot time in minutes.
 */
export function bootId(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'ascii').slice(0, 8)
  } catch {
    return String(Math.round((Date.now() / 1000 - uptime()) / 60))
  }
}

/**
 * Returns the host's monotonic time in milliseconds. All processes on the host share this clock until the next reboot.
 * Changes to the system clock do not affect it.
 */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n)
}
