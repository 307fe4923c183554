import { spawnSync } from 'node:child_process'
import { mkdir } from 'node:fs/promises'
import { runProgram } from '../../../support/run-program.ts'
import { checkStorage } from './check-storage.ts'
import { StorageChecker } from './workload.ts'
import type { WorkloadPlan } from './workload-process.ts'

/** The outcome of a write workload on a disk that fills up. */
export interface FullDiskResult {
  /** The error code that the process reported, or "" if none. */
  readonly errorCode: string
  readonly acknowledged: number
  readonly exitCode: number
  /** Whether the storage acknowledged its batches in order after it had failed and space was freed. */
  readonly hasRecovered: boolean
}

/** The limit is in blocks of 512 bytes, or 1,024 in some shells. */
const FILE_SIZE_LIMIT = ['-c', 'ulimit -f 600 && exec "$@"', 'sh']
const SMALL_DISK = ['--mount', '--', 'sh', '-c', 'mount -t tmpfs -o size=600k none "$0" && exec "$@"']

/**
 * Runs the workload with files limited to about 300 KB, then checks the storage. `problem` is undefined if it is
 * intact.
 */
export async function runFileSizeLimit(
  script: string,
  folder: string,
): Promise<FullDiskResult & { readonly problem: string | undefined }> {
  const result = await runWorkload('sh', FILE_SIZE_LIMIT, script, folder)
  return { ...result, problem: await checkStorage(new StorageChecker(), folder, result.acknowledged) }
}

/**
 * Runs the workload on a temporary 600 KB file system, half of which is freed when it is first full. Returns
 * undefined if mounting one fails, which requires root.
 */
export async function runSmallDisk(script: string, folder: string): Promise<FullDiskResult | undefined> {
  await mkdir(folder)
  const args = [...SMALL_DISK, folder]
  return spawnSync('unshare', [...args, 'true']).status === 0
    ? runWorkload('unshare', args, script, folder, { ballastBytes: 300_000 })
    : undefined
}

async function runWorkload(
  program: string,
  args: readonly string[],
  script: string,
  folder: string,
  more: Partial<WorkloadPlan> = {},
): Promise<FullDiskResult> {
  const plan: WorkloadPlan = { folder, inFlight: 3, batches: 100_000, ...more }
  const { code, stdout } = await runProgram(program, [...args, process.execPath, script, JSON.stringify(plan)])
  const output = stdout.trim().split('\n')
  const errorCode = output.filter((line) => line.startsWith('ERR_'))
  const batches = output.filter((line) => /^\d+$/.test(line)).map(Number)
  return {
    errorCode: errorCode.join(),
    acknowledged: batches.at(-1) ?? 0,
    exitCode: code,
    hasRecovered: /^recovered\n\d+$/m.test(stdout) && batches.every((batch, i) => batch === i + 1),
  }
}
