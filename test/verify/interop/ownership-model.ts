import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { findPeer, missingPeer } from '../../support/peers.ts'
import { inProject } from '../../support/project.ts'
import { runProgram } from '../../support/run-program.ts'
import type { Check } from '../check.ts'

const MAX_SECONDS = 60
/** Parts of the assertions, as spin prints them. */
const OVERLAP = 'work[0]'
const LOST_STATE = 'stateAt'
const MISSED_LEASE = 'granted'
const MISSED_VIEW = 'known.view'
const FORK = 'chosen'
const TWO_CLUSTERS = 'founded'
const TWO_GROUPS = 'newestNumber'
const OLD_COPY = 'lastView'
const WASTED_COPY = 'loses'

interface Model {
  readonly name: string
  /** The macro that selects one of the model's scenarios. */
  readonly scenario?: string
  /** The macro that makes the search smaller. */
  readonly small?: string
  /** Whether the small size leaves this search out. */
  readonly isFullOnly?: boolean
  /** The macros that must each make the model fail, with an assertion that they may violate. */
  readonly faults: Readonly<Record<string, readonly string[]>>
}

/** The scenarios of voters.pml. Each has a fault, which shows that its search gets far enough. */
const VOTER_SCENARIOS: Readonly<Record<string, Model['faults']>> = {
  OUTAGE: { LATE_PROOF: [FORK], NO_WAIT: [FORK], CHECK_ONCE: [FORK] },
  HANDOVER: {
    READ_FIRST: [MISSED_LEASE],
    NO_STORE: [MISSED_LEASE],
    IGNORE_OPEN: [MISSED_LEASE],
    NO_LEASES: [MISSED_LEASE],
  },
  RESTART: { NO_RIGHT: [FORK] },
  DISKLESS: { FRESH_PROOF: [FORK] },
  INTERRUPTED: { NO_ADOPTION: [FORK] },
  GROWTH: { NO_LEASES: [FORK] },
  RETURN: { OLD_RIGHT: [FORK] },
  SHRINKING: { FORGET_ENDED: [FORK] },
  THREE: { LATE_LISTING: [MISSED_LEASE], EMPTY_DISK: [MISSED_LEASE] },
  REPLACEMENT: { LONE_VIEW: [MISSED_VIEW] },
  REGISTER: { NO_VIEWS: [MISSED_VIEW], IGNORE_OPEN: [MISSED_VIEW] },
  FAILED_DISK: { OWN_SIBLINGS: [FORK] },
  FAILED_WRITES: { MEMORY_ALONE: [MISSED_LEASE] },
  SWAPPED: { OWN_SIBLINGS: [FORK] },
}

/** The scenarios of replacement.pml. */
const REPLACEMENT_SCENARIOS: Readonly<Record<string, Model['faults']>> = {
  CONTAINER_PAIR: {
    DISKLESS_TIE: [WASTED_COPY],
    ANY_MISSING: [WASTED_COPY],
    RESUMED_KEEPS: [OLD_COPY],
    STORED_EXITS: [OLD_COPY],
    IGNORE_ACCEPTED: [OLD_COPY],
    FORGET_LOSS: [OLD_COPY],
  },
  MIXED_PAIR: { IGNORE_TIE: [OLD_COPY], DISK_UNBROKEN: [OLD_COPY] },
  FINAL_CHANGE: { NO_CENSUS: [TWO_GROUPS, OLD_COPY] },
  THREE_CONTAINERS: { ADOPT_ACCEPTED: [OLD_COPY] },
  KILLED_MAJORITY: { RESUMED_COUNTS: [OLD_COPY], LATE_EXIT: [OLD_COPY], STALE_EXIT: [OLD_COPY] },
  BYSTANDER: { PRIVATE_EXIT: [WASTED_COPY] },
  THREE_DISKS: { DISK_EXIT: [OLD_COPY] },
  ABSENCES: { RETURNING_COUNT: [TWO_GROUPS], AWAY_VOTERS: [TWO_GROUPS] },
}

const MODELS: readonly Model[] = [
  {
    name: 'ownership',
    small: 'ONE_VERDICT',
    faults: {
      TIMEOUT_IS_CONSENT: [OVERLAP, LOST_STATE],
      NO_CENSUS: [OVERLAP],
      NO_MARGIN: [OVERLAP],
      NO_RESET: [OVERLAP],
      NO_TAKEOVER: [LOST_STATE],
    },
  },
  {
    name: 'backups',
    small: 'TWO_FAULTS',
    faults: Object.fromEntries(
      [
        'EARLY_RESPONSE',
        'OWN_COPY',
        'OLDER_COPY',
        'NO_FENCE',
        'ANY_VIEW',
        'EARLY_DROP',
        'EARLY_READY',
        'NO_TAKEOVER',
      ].map((fault) => [fault, ['acknowledged']]),
    ),
  },
  {
    name: 'views',
    small: 'TWO_WRITES',
    faults: Object.fromEntries(
      ['NO_RECORD', 'NO_READ', 'EARLY_DROP', 'NO_ORDER', 'NO_TAKEOVER'].map((fault) => [fault, ['seen']]),
    ),
  },
  {
    name: 'relayed',
    faults: Object.fromEntries(['OLD_READ', 'UNDO', 'EARLY_ANSWER'].map((fault) => [fault, ['seen']])),
  },
  ...Object.entries(VOTER_SCENARIOS).map(([scenario, faults]) => ({
    name: 'voters',
    scenario,
    isFullOnly: scenario !== 'OUTAGE',
    faults,
  })),
  ...Object.entries(REPLACEMENT_SCENARIOS).map(([scenario, faults]) => ({
    name: 'replacement',
    scenario,
    isFullOnly: scenario !== 'MIXED_PAIR',
    faults,
  })),
  {
    name: 'vote-files',
    scenario: 'POWER_CUT',
    faults: Object.fromEntries(
      ['EARLY_ANSWER', 'NO_FLUSH', 'NO_RENEWAL', 'LATEST_FILE', 'ABSORB_RUNNING'].map((fault) => [
        fault,
        [MISSED_LEASE],
      ]),
    ),
  },
  {
    name: 'vote-files',
    scenario: 'SOLE_VOTER',
    isFullOnly: true,
    faults: { NO_LOCKS: [MISSED_LEASE], TRUST_FILES: [MISSED_LEASE], STANDING_ENDS: [MISSED_LEASE] },
  },
  {
    name: 'founding',
    isFullOnly: true,
    faults: { SILENT_SEED: [TWO_CLUSTERS], SEED_FORGETS: [TWO_CLUSTERS], NO_ADOPTION: [TWO_CLUSTERS] },
  },
]

/** Checks every reachable state of the models of handoff, backups, views, leases, voting and replacement. Needs spin and gcc. */
export const check: Check = {
  name: 'ownership-model',
  title:
    'in models of a few members, no order of messages, verdicts, votes and lease expiries lets two serve one key, or loses a write',
  async run(size, report, signal) {
    const spin = findPeer('spin')
    if (spin === undefined) return report.skip(missingPeer('spin'))
    for (const { name: file, scenario, small, isFullOnly, faults } of MODELS) {
      if (size === 'small' && isFullOnly) continue
      const name = scenario === undefined ? file : `${file}, ${scenario}`
      const startedAt = performance.now()
      const macros = [scenario, size === 'small' ? small : undefined]
      const { states, violation } = await verify(spin, file, macros, '-O2', signal)
      report.figure(`states (${name})`, states)
      report.expect(violation === undefined, `the model of ${name} violates ${violation}`)
      for (const [fault, assertions] of Object.entries(faults).slice(0, size === 'small' ? 1 : undefined)) {
        const found = await verify(spin, file, [scenario, small, fault], '-O0', signal)
        const assertion = assertions.find((part) => found.violation?.includes(part))
        report.note(
          `${name}: ${fault} violates ${assertion ?? found.violation ?? 'nothing'}, after ${found.states} states`,
        )
        report.expect(assertion !== undefined, `the model of ${name} does not find the fault ${fault}`)
      }
      const seconds = (performance.now() - startedAt) / 1000
      report.figure(`time (${name})`, seconds, 's')
      if (size === 'full') report.target(seconds < MAX_SECONDS, `the searches of ${name} took ${seconds} s`)
    }
  },
}

/** Returns the number of states, and the first violated assertion. Throws if a search without one is incomplete. */
async function verify(
  spin: string,
  model: string,
  macros: readonly (string | undefined)[],
  optimization: '-O0' | '-O2',
  signal: AbortSignal,
): Promise<{ states: number; violation: string | undefined }> {
  const cwd = await mkdtemp(join(tmpdir(), 'hearsay-model-'))
  const run = async (program: string, ...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runProgram(program, args, { cwd, signal })
    if (code !== 0) throw new Error(`${program} exited with ${code}: ${stdout}${stderr}`)
    return stdout
  }
  try {
    const definitions = macros.flatMap((macro) => (macro === undefined ? [] : `-D${macro}`))
    await run(spin, ...definitions, '-a', inProject(`test/features/ring/${model}.pml`))
    await run('gcc', optimization, '-DSAFETY', '-DNOREDUCE', '-w', '-o', 'pan', 'pan.c')
    const output = await run(join(cwd, 'pan'), '-m3000000', '-w23')
    const violation = /assertion violated (.*) \(at depth/.exec(output)?.[1]
    const isComplete = output.includes('errors: 0') && !/too small|not completed/.test(output)
    if (violation === undefined && !isComplete) throw new Error(`the search is incomplete: ${output}`)
    return { states: Number(/(\S+) states, stored/.exec(output)?.[1]), violation }
  } finally {
    await rm(cwd, { recursive: true, force: true })
  }
}
