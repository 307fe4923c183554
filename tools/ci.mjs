// The program behind `.ci/run` and `.ci/full`. It is plain JavaScript, because it runs before anything is installed.
import { existsSync } from 'node:fs'
import { GATE } from './ci/gate.mjs'
import { npmStage } from './ci/run-command.mjs'
import { runStages } from './ci/stages.mjs'
import { at } from './setup/root.mjs'

const suite = (name) => npmStage(name, ['run', name])
// The gate runs much of `test:full` but little of `test:interop`, so a failure is likelier there, and it goes first.
const FULL = [suite('test'), suite('test:interop'), suite('test:full')]

// The case studies use real data if it is next to the checkout, and generated data otherwise.
if (existsSync(at('../shared/data'))) process.env.HEARSAY_DATA ||= at('../shared/data')

// An exit, unlike a signal, ends the processes of the commands that are running.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1))

const isGate = process.argv[2] === 'gate'
const print = (line) => process.stdout.write(`${line}\n`)
process.exitCode = await runStages(isGate ? GATE : FULL, { stopAtFailure: isGate, print })
