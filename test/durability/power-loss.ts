import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { runProgram } from '../support/run-program.ts'
import type { ImagesPlan, ImagesResult } from './images-process.ts'
import type { StormPlan } from './storm-process.ts'
import { TRACED } from './trace.ts'

/** A storm, and the programs for it. */
export interface PowerLossPlan {
  readonly batches: number
  readonly inFlight: number
  readonly folder: string
  readonly strace: string
  /** Compiled: the storm, and what looks at its images. */
  readonly scripts: { readonly storm: string; readonly images: string }
  readonly signal: AbortSignal
}

const LIMIT_MS = 600_000
/** More than is ever written at once. */
const MAX_BYTES = 10_000_000

/** Records what a storm really writes to its disk, and loses the power at each point of it. */
export async function runPowerLoss(plan: PowerLossPlan): Promise<ImagesResult> {
  const { batches, inFlight, strace, scripts, signal } = plan
  const log = join(plan.folder, 'trace')
  const storm: StormPlan = { folder: join(plan.folder, 'storm'), batches, inFlight }
  const flags = ['-f', '-xx', '-s', `${MAX_BYTES}`, '-e', `trace=${TRACED}`, '-o', log]
  await run(strace, [...flags, process.execPath, scripts.storm, JSON.stringify(storm)], signal)
  const images: ImagesPlan = { log, folder: join(plan.folder, 'images') }
  await mkdir(images.folder)
  return JSON.parse(await run(process.execPath, [scripts.images, JSON.stringify(images)], signal)) as ImagesResult
}

async function run(program: string, args: readonly string[], signal: AbortSignal): Promise<string> {
  const { code, stdout, stderr } = await runProgram(program, args, { signal, limitMs: LIMIT_MS })
  if (code !== 0) throw new Error(`${program} ended with exit code ${code}: ${stderr.slice(-1000)}`)
  return stdout
}
