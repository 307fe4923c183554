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
const MISSED_LEASE = 'records'

interface Model {
  readonly name: string
  /** The macro that makes the search smaller. */
  readonly small: string
  /** The macros that must each make the model fail, with an assertion that they may violate. */
  readonly faults: Readonly<Record<string, readonly string[]>>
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
    name: 'voters',
    small: 'NO_LEAVE',
    faults: {
      NO_INHERITANCE: [MISSED_LEASE],
      NO_JOINT_QUORUM: [MISSED_LEASE],
      NO_BINDING: [MISSED_LEASE],
      NO_CHANGE: ['isHeld'],
    },
  },
]

/** Checks every reachable state of the models of handoff, backups, views, leases and voting with spin, which also needs gcc. */
export const check: Check = {
  name: 'ownership-model',
  title:
    'in models of a few members, no order of messages, verdicts, votes and lease expiries lets two serve one key, or loses a write',
  async run(size, report, signal) {
    const spin = findPeer('spin')
    if (spin === undefined) return report.skip(missingPeer('spin'))
    for (const { name, small, faults } of MODELS) {
      const startedAt = performance.now()
      const { states, violation } = await verify(spin, name, size === 'small' ? [small] : [], signal)
      report.figure(`states (${name})`, states)
      report.expect(violation === undefined, `the model of ${name} violates ${violation}`)
      for (const [fault, assertions] of Object.entries(faults).slice(0, size === 'small' ? 1 : undefined)) {
        const found = await verify(spin, name, [fault, small], signal)
        report.note(`${fault} violates ${found.violation ?? 'nothing'}, after ${found.states} states`)
        const isFound = assertions.some((assertion) => found.violation?.includes(assertion))
        report.expect(isFound, `the model does not find the fault ${fault}`)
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
  macros: readonly string[],
  signal: AbortSignal,
): Promise<{ states: number; violation: string | undefined }> {
  const cwd = await mkdtemp(join(tmpdir(), 'hearsay-model-'))
  const run = async (program: string, ...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runProgram(program, args, { cwd, signal })
    if (code !== 0) throw new Error(`${program} exited with ${code}: ${stdout}${stderr}`)
    return stdout
  }
  try {
    await run(spin, ...macros.map((macro) => `-D${macro}`), '-a', inProject(`test/features/ring/${model}.pml`))
    await run('gcc', macros.length > 1 ? '-O0' : '-O2', '-DSAFETY', '-DNOREDUCE', '-w', '-o', 'pan', 'pan.c')
    const output = await run(join(cwd, 'pan'), '-m3000000', '-w23')
    const violation = /assertion violated (.*) \(at depth/.exec(output)?.[1]
    const isComplete = output.includes('errors: 0') && !/too small|not completed/.test(output)
    if (violation === undefined && !isComplete) throw new Error(`the search is incomplete: ${output}`)
    return { states: Number(/(\S+) states, stored/.exec(output)?.[1]), violation }
  } finally {
    await rm(cwd, { recursive: true, force: true })
  }
}
