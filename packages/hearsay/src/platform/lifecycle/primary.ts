import cluster, { type Worker } from 'node:cluster'
import { badOption } from 'hearsay-common'
import { Problems } from './problems.ts'
import { onStopRequest } from './stop-requests.ts'

/**
 * Shuts the primary process of `node:cluster` down gracefully on SIGTERM, SIGINT or an uncaught exception. The primary
 * sends SIGTERM to its workers, which call `handleShutdown()`, and exits after the last worker. Each worker's own
 * `timeoutMs` limits the wait.
 *
 * The exit code is 0 if every worker has exited with 0, and otherwise 1. The workers have `exitedAfterDisconnect` set,
 * so an `exit` listener can distinguish them from crashed workers. A second signal kills the workers, unless the two
 * signals are within one second of each other.
 *
 * @returns A function that removes the handlers.
 * @throws {HearsayError} `ERR_BAD_OPTION` in a worker.
 * @example
 * const { default: cluster } = await import('node:cluster')
 * if (cluster.isPrimary) handlePrimaryShutdown()
 */
export function handlePrimaryShutdown(): () => void {
  if (cluster.isWorker) throw badOption('handlePrimaryShutdown() is for the primary: call handleShutdown() in a worker')
  const problems = new Problems()
  /** Unlike `cluster.workers`, this set keeps a worker that has disconnected but is still running. */
  const workers = new Set<Worker>()
  let isStopping = false
  const onFork = (worker: Worker): void => {
    if (isStopping) return void worker.process.kill('SIGKILL') // a replacement that has not started yet
    workers.add(worker)
    worker.process.once('exit', () => workers.delete(worker))
  }
  const stopWorker = (worker: Worker): Promise<void> =>
    new Promise((resolve) => {
      const child = worker.process
      child.prependOnceListener('exit', (code, signal) => {
        worker.exitedAfterDisconnect = true
        if (code !== 0) problems.report(`worker ${child.pid} exited with ${signal ?? `code ${code}`}`)
        resolve()
      })
      if (process.platform !== 'win32') child.kill('SIGTERM')
      else if (child.connected) child.disconnect() // a signal would end the worker at once
    })

  for (const worker of Object.values(cluster.workers ?? {})) if (worker?.isDead() === false) onFork(worker)
  cluster.on('fork', onFork)
  const dispose = onStopRequest({
    problems,
    isSafe: () => workers.size === 0,
    abort: () => workers.forEach((worker) => worker.process.kill('SIGKILL')),
    async stop() {
      isStopping = true
      await Promise.all([...workers].map(stopWorker))
    },
  })
  return () => {
    dispose()
    if (!isStopping) cluster.off('fork', onFork)
  }
}
