import { fileError, isDiskFailure } from 'hearsay-common/io'
import type { Plugin } from '../node/plugin.ts'
import type { Finding } from '../transport/ports.ts'

/** The first retry delay. The delay doubles after each failure. */
const MIN_RETRY_MS = 500
const MAX_RETRY_MS = 4000
const MAX_FAULTS = 1024
const ADVICE = 'Free up space or repair the disk. The node keeps trying, and needs no restart'

/** Reports failed disk writes as findings in the node's diagnostics. A finding stays until writing works again. */
export interface DiskMonitor {
  /**
   * Records that a write to `path` has failed. Errors other than `ERR_DISK_FULL` and `ERR_FILE` are ignored.
   * @param retry - Tests whether writing works again. It is called repeatedly until it resolves. Default: writes and
   *   removes a small file next to `path`.
   */
  report(subject: string, path: string, error: unknown, retry?: () => Promise<unknown>): void
  /**
   * Stops reporting a failed write to `path`, and stops retrying the write. Call this method when the file is no longer
   * in use.
   */
  clear(path: string): void
  /**
   * Runs a step of the startup. If the disk is full, read-only or broken, resolves anyway, and reports and repeats the
   * step until it succeeds. Rejects with any other error.
   */
  attempt(subject: string, path: string, step: () => Promise<unknown>): Promise<void>
}

/**
 * Provides a node's {@link DiskMonitor}.
 *
 * @example
 * const disk = context.use(diskMonitor())
 */
export function diskMonitor(): Plugin<DiskMonitor> {
  return {
    name: 'disk-monitor',
    isInternal: true,
    setup(context) {
      const { host, node } = context
      const faults = new Map<string, Finding>()
      const probe = async (path: string): Promise<void> => {
        const file = await host.files.open(path, 'w')
        const written = file.write(new Uint8Array(1)).then(() => file.sync())
        await written.finally(() => file.close()).finally(() => host.files.remove(path))
      }
      context.diagnose(() => [...faults.values()])
      return {
        clear: (path) => void faults.delete(path),
        async attempt(subject, path, step) {
          await step().catch((cause: unknown) => {
            if (!isDiskFailure(cause)) throw cause
            const { code, message } = fileError(cause, path)
            context.warn({ code, subject, message: `${subject} cannot be written: ${message}; the node keeps trying` })
            this.report(subject, path, cause, step)
          })
        },
        report(subject, path, error, retry) {
          const { code, message } = fileError(error, path)
          const isFull = retry === undefined && faults.size >= MAX_FAULTS
          if ((code !== 'ERR_DISK_FULL' && code !== 'ERR_FILE') || isFull) return
          const finding = { code, message: `${subject} cannot be written: ${message}`, advice: ADVICE }
          if (retry === undefined && faults.has(path)) return
          faults.set(path, finding)
          const end = (): void => void (faults.get(path) === finding && faults.delete(path))
          const retryLater = (delayMs: number): void =>
            void host.schedule(delayMs, () => {
              if (node.isClosed || faults.get(path) !== finding) return
              ;(retry?.() ?? probe(`${path}.probe`)).then(end, (again: unknown) => {
                if (fileError(again, path).code === 'ERR_NO_SUCH_FILE' && retry === undefined) end()
                else retryLater(Math.min(2 * delayMs, MAX_RETRY_MS))
              })
            })
          retryLater(MIN_RETRY_MS)
        },
      }
    },
  }
}
