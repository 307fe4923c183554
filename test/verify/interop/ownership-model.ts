import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { findPeer, missingPeer } from '../../support/peers.ts'
import { inProject } from '../../support/project.ts'
import { runProgram } from '../../support/run-program.ts'
import type { Check } from '../check.ts'

const MODEL = inProject('test/features/ring/ownership.pml')
const MAX_SECONDS = 60
/** Parts of the two assertions, as spin prints them. */
const OVERLAP = 'work[0]'
const LOST_STATE = 'stateAt'

/** The macros that must each make the model fail, with an assertion that they may violate. */
const FAULTS: Readonly<Record<string, readonly string[]>> = {
  TIMEOUT_IS_CONSENT: [OVERLAP, LOST_STATE],
  NO_CENSUS: [OVERLAP],
  NO_MARGIN: [OVERLAP],
  NO_RESET: [OVERLAP],
  NO_TAKEOVER: [LOST_STATE],
}

/** Checks every reachable state of a model of handoff and leases with spin, which also needs gcc. */
export const check: Check = {
  name: 'ownership-model',
  title: 'in a model of three members, no order of messages, verdicts and lease expiries lets two serve one key',
  async run(size, report, signal) {
    const spin = findPeer('spin')
    if (spin === undefined) return report.skip(missingPeer('spin'))
    const startedAt = performance.now()
    const { states, violation } = await verify(spin, size === 'small' ? ['ONE_VERDICT'] : [], signal)
    report.figure('states', states)
    report.expect(violation === undefined, `the model violates ${violation}`)
    for (const [fault, assertions] of Object.entries(FAULTS)) {
      const found = await verify(spin, [fault, 'ONE_VERDICT'], signal)
      report.note(`${fault} violates ${found.violation ?? 'nothing'}, after ${found.states} states`)
      const isFound = assertions.some((assertion) => found.violation?.includes(assertion))
      report.expect(isFound, `the model does not find the fault ${fault}`)
    }
    const seconds = (performance.now() - startedAt) / 1000
    report.figure('time', seconds, 's')
    if (size === 'full') report.expect(seconds < MAX_SECONDS, `the searches took ${seconds} s`)
  },
}

/** Returns the number of states, and the first violated assertion. Throws if a search without one is incomplete. */
async function verify(
  spin: string,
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
    await run(spin, ...macros.map((macro) => `-D${macro}`), '-a', MODEL)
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
