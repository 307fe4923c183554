import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { runProgram } from '../../../support/run-program.ts'
import type { ImagesPlan, ImagesResult } from './images-process.ts'
import type { WorkloadPlan } from './workload-process.ts'
import { TRACED } from './trace.ts'

/** The parameters of a power loss test. */
export interface PowerLossPlan {
  readonly batches: number
  readonly inFlight: number
  readonly folder: string
  readonly strace: string
  /** The paths of the compiled workload and image checker. */
  readonly scripts: { readonly workload: string; readonly images: string }
  readonly signal: AbortSignal
}

const TIMEOUT_MS = 600_000
/** The string limit for strace, larger than any single write. */
const MAX_BYTES = 10_000_000

/** Traces a workload's system calls and simulates a power loss at every point of the trace. */
export async function runPowerLoss(plan: PowerLossPlan): Promise<ImagesResult> {
  const { batches, inFlight, strace, scripts, signal } = plan
  const log = join(plan.folder, 'trace')
  const workload: WorkloadPlan = { folder: join(plan.folder, 'workload'), batches, inFlight }
  const flags = ['-f', '-xx', '-s', `${MAX_BYTES}`, '-e', `trace=${TRACED}`, '-o', log]
  await run(strace, [...flags, process.execPath, scripts.workload, JSON.stringify(workload)], signal)
  const images: ImagesPlan = { log, folder: join(plan.folder, 'images') }
  await mkdir(images.folder)
  return JSON.parse(await run(process.execPath, [scripts.images, JSON.stringify(images)], signal)) as ImagesResult
}

async function run(program: string, args: readonly string[], signal: AbortSignal): Promise<string> {
  const { code, stdout, stderr } = await runProgram(program, args, { signal, timeoutMs: TIMEOUT_MS })
  if (code !== 0) throw new Error(`${program} exited with code ${code}: ${stderr.slice(-1000)}`)
  return stdout
}
