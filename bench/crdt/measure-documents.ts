import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runInChild } from '../../test/support/run-in-child.ts'
import {
  buildMap,
  type ContestantName,
  CONTESTANTS,
  runTrial,
  type DocumentTrialResult,
  type TrialPlan,
} from './trial.ts'
import { summarize } from '../support/statistics.ts'

/** The size of a documents benchmark. */
export interface DocumentsPlan extends Pick<TrialPlan, 'keys' | 'changes'> {
  /** Each round runs every contestant in turn, so that background load affects them equally. */
  readonly rounds: number
  /** Whether each trial runs in its own process, which requires compiled code. Costs are only meaningful if it does. */
  readonly isolated: boolean
  readonly progress: (text: string) => void
  readonly signal?: AbortSignal
}

/** The size of a full run. */
export const DOCUMENTS_PLAN: Omit<DocumentsPlan, 'progress' | 'signal'> = {
  keys: 100_000,
  changes: 100,
  rounds: 3,
  isolated: true,
}

/** The results for one contestant. Each figure is the median over all rounds. */
export interface DocumentsRow extends DocumentTrialResult {
  readonly contestant: ContestantName
}

/** Measures how each contestant synchronizes two replicas of a map. */
export async function measureDocuments(plan: DocumentsPlan): Promise<DocumentsRow[]> {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-documents-'))
  try {
    const trials = CONTESTANTS.map((contestant) => {
      plan.progress(`${contestant}: a map of ${plan.keys} keys`)
      const file = join(folder, contestant)
      writeFileSync(file, buildMap(contestant, plan.keys))
      return { contestant, file, keys: plan.keys, changes: plan.changes }
    })
    const rounds: DocumentTrialResult[][] = []
    for (let round = 1; round <= plan.rounds; round++) rounds.push(await runRound(trials, round, plan))
    return CONTESTANTS.map((contestant, i) => ({
      contestant,
      ...medianOf(rounds.map((round) => round[i] as DocumentTrialResult)),
    }))
  } finally {
    rmSync(folder, { recursive: true })
  }
}

async function runRound(
  trials: readonly TrialPlan[],
  round: number,
  plan: DocumentsPlan,
): Promise<DocumentTrialResult[]> {
  const figures: DocumentTrialResult[] = []
  for (const trial of trials) {
    plan.signal?.throwIfAborted()
    plan.progress(`round ${round}: ${trial.contestant}`)
    figures.push(plan.isolated ? await runInChild('bench/crdt/trial-process.js', trial, plan) : runTrial(trial))
  }
  return figures
}

function medianOf(rounds: readonly DocumentTrialResult[]): DocumentTrialResult {
  const median = (name: keyof DocumentTrialResult): number => summarize(rounds.map((figures) => figures[name])).median
  return {
    storedBytes: median('storedBytes'),
    loadMs: median('loadMs'),
    memoryBytes: median('memoryBytes'),
    writeMs: median('writeMs'),
    bytesSent: median('bytesSent'),
    bytesReceived: median('bytesReceived'),
    roundTrips: median('roundTrips'),
    reconcileMs: median('reconcileMs'),
  }
}
