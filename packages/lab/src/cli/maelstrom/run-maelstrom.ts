import { CliError, EXIT } from 'hearsay-agent/internal'
import { didYouMean } from 'hearsay-common'
import type { LagEvent } from 'hearsay/unstable'
import { TimerDriver } from 'hearsay/unstable/node'
import {
  isWorkload,
  MaelstromServer,
  MAX_LINE_LENGTH,
  type NodeOptions,
  UNSUPPORTED_WORKLOADS,
  type WorkloadName,
  WORKLOADS,
} from '../../maelstrom/index.ts'
import { LineSplitter } from './line-splitter.ts'
import { StdioEnv } from './stdio-env.ts'

/**
 * Runs one Maelstrom node until standard input closes.
 *
 * @throws CliError with exit code 6 for an unsupported workload, or 2 for an unknown one.
 */
export async function runMaelstrom(workload: string, options: Partial<NodeOptions>): Promise<void> {
  await serve(requireWorkload(workload), options)
}

function requireWorkload(workload: string): WorkloadName {
  if (isWorkload(workload)) return workload
  const reason = Object.hasOwn(UNSUPPORTED_WORKLOADS, workload) ? UNSUPPORTED_WORKLOADS[workload] : undefined
  if (reason !== undefined) {
    throw new CliError(EXIT.refused, `the workload ${workload} is not supported: ${reason}`)
  }
  const names = Object.keys(WORKLOADS)
  const hint = didYouMean(workload, names, '.')
  throw new CliError(EXIT.usage, `unknown workload "${workload}"${hint} Available workloads: ${names.join(', ')}`)
}

async function serve(workload: WorkloadName, options: Partial<NodeOptions>): Promise<void> {
  const driver = new TimerDriver()
  const server = new MaelstromServer(
    workload,
    {
      environment: (self, send) => new StdioEnv(self, driver, send),
      write: (line) => process.stdout.write(`${line}\n`),
      warn,
    },
    options,
  )
  driver.start({
    onError: (error) => {
      throw error
    },
    onTimer: (kind, key) => server.onTimer(kind, key),
    onLag: (ms) => server.onEvent({ type: 'lag', ms } as LagEvent),
  })
  const onTooLong = (): void => warn(`ignored a line of more than ${MAX_LINE_LENGTH} characters`)
  const lines = new LineSplitter(MAX_LINE_LENGTH, (line) => server.onLine(line), onTooLong)
  try {
    for await (const chunk of process.stdin) driver.handleInput(() => lines.write(chunk as Uint8Array))
    lines.end()
  } finally {
    driver.close()
  }
}

function warn(text: string): void {
  process.stderr.write(`hearsay-lab: ${text}\n`)
}
