import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { runFileSizeLimit, runSmallDisk } from '../../features/store/durability/full-disk.ts'
import { runKills } from '../../features/store/durability/kills.ts'
import { runPowerLoss } from '../../features/store/durability/power-loss.ts'
import { builtScript } from '../../support/project.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import type { Check, CheckSize, Report } from '../check.ts'

const PLANS: Readonly<Record<CheckSize, { readonly kills: number; readonly batches: number }>> = {
  small: { kills: 5, batches: 5 },
  full: { kills: 150, batches: 1000 },
}
/** A tmpfs keeps the writes of a killed process just as a disk does, and is faster. */
const MEMORY = '/dev/shm'

/** Writes that the LMDB storage has acknowledged survive any crash. */
export const check: Check = {
  name: 'durability',
  title:
    'a durable store keeps every acknowledged batch, and no partial one, after kill -9, power loss and a full disk',
  smallTimeoutMs: 240_000,
  async run(size, report, signal) {
    const folder = await mkdtemp(join(existsSync(MEMORY) ? MEMORY : tmpdir(), 'hearsay-durability-'))
    try {
      const storm = builtScript('test/features/store/durability/workload-process.js')
      await checkKills(size, report, { folder, script: storm, signal })
      await checkFullDisk(report, storm, folder)
      await checkPowerLoss(size, report, { folder, script: storm, signal })
    } finally {
      await rm(folder, { recursive: true })
    }
  },
}

interface Setup {
  readonly folder: string
  /** The path of the compiled writer script. */
  readonly script: string
  readonly signal: AbortSignal
}

async function checkKills(size: CheckSize, report: Report, setup: Setup): Promise<void> {
  const runs = PLANS[size].kills
  const started = performance.now()
  const { acknowledged, early, failures } = await runKills({
    ...setup,
    runs,
    progress: (text) => report.progress(text),
  })
  report.figure('processes killed', runs)
  report.figure('… before the first acknowledgment', early)
  report.figure('batches acknowledged', acknowledged)
  report.figure('stores with a lost or partial batch', failures.length)
  report.figure('time per run', (performance.now() - started) / 1000 / runs, 's')
  for (const failure of failures) report.expect(false, failure)
  report.expect(acknowledged > runs, `only ${acknowledged} batches were acknowledged in ${runs} runs`)
}

async function checkFullDisk(report: Report, script: string, folder: string): Promise<void> {
  const { errorCode, exitCode, acknowledged, problem } = await runFileSizeLimit(script, join(folder, 'longest'))
  report.figure('batches written before the file size limit', acknowledged)
  report.expect(problem === undefined, `when a file could not grow: ${problem}`)
  report.expect(
    errorCode === 'ERR_FILE' && exitCode === 0,
    `a file could not grow: error "${errorCode}", exit code ${exitCode}`,
  )
  const small = await runSmallDisk(script, join(folder, 'small'))
  if (small === undefined) return report.note('skipped the full-disk test: mounting a small file system requires root')
  const isReported = small.errorCode === 'ERR_DISK_FULL,ERR_DISK_FULL' && small.exitCode === 0
  report.expect(isReported, `the disk was full: error "${small.errorCode}", exit code ${small.exitCode}`)
  report.expect(small.hasRecovered, 'the storage did not continue after space was freed')
}

async function checkPowerLoss(size: CheckSize, report: Report, { folder, script, signal }: Setup): Promise<void> {
  const strace = findPeer('strace')
  if (strace === undefined) return report.skip(`${missingPeer('strace')}, so power loss was not tested`)
  report.progress('simulating power loss')
  const scripts = { workload: script, images: join(dirname(script), 'images-process.js') }
  const plan = { folder, strace, scripts, signal, batches: PLANS[size].batches, inFlight: size === 'small' ? 1 : 4 }
  const { images, flushes, acknowledged, failures } = await runPowerLoss(plan)
  report.figure('power losses', images)
  report.figure('flushes between them', flushes)
  report.figure('disk images with a lost or partial batch', failures.length)
  for (const failure of failures.slice(0, 10)) report.expect(false, failure)
  report.expect(acknowledged === plan.batches, `${acknowledged} of ${plan.batches} batches were acknowledged`)
  report.expect(images > (3 * flushes) / 2, `${images} images for ${flushes} flushes: the trace lacks writes`)
}
