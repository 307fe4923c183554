import { fileURLToPath } from 'node:url'
import { ForkedProcess } from '../../support/forked-process.ts'
import type { HostEvent, HostCommand } from './node-host.ts'

/** A process that runs nodes. */
export interface Host {
  request(command: HostCommand): Promise<unknown>
  /** Stops the nodes without a graceful leave. Their ports then refuse connections. */
  kill(): Promise<void>
}

/** Creates a host that reports the events of its nodes to `onEvent`. */
export type HostFactory = (onEvent: (event: HostEvent) => void) => Host

/** Runs nodes in a child process. Requires compiled code. */
export const forkedHost: HostFactory = (onEvent) =>
  new ForkedProcess<HostCommand, unknown, HostEvent>(
    fileURLToPath(new URL('./host-process.js', import.meta.url)),
    [],
    onEvent,
  )
