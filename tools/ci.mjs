// The program behind `.ci/run` and `.ci/full`. It is plain JavaScript, because it runs before anything is installed.
import { existsSync } from 'node:fs'
import { delimiter, dirname } from 'node:path'
import { pathToFileURL } from 'node:url'
import { GATE } from './ci/gate.mjs'
import { npmStage } from './ci/run-command.mjs'
import { runStages } from './ci/stages.mjs'
import { at } from './setup/root.mjs'

/** The oldest and the newest supported major version of Node.js. */
const NODE_VERSIONS = [20, 26]

/** Returns a stage that runs `npm test` on another version of Node.js. An earlier stage must have built the scripts. */
function testOn(major) {
  const name = `test on Node.js ${major}`
  const run = async () => {
    const { installNode } = await import(pathToFileURL(at('.build/test/support/peers.js')).href)
    const folder = dirname(await installNode(major, new AbortController().signal))
    return npmStage(name, ['test'], { PATH: folder + delimiter + process.env.PATH }).run()
  }
  return { name, run }
}

const suite = (name) => npmStage(name, ['run', name])
const otherVersions = NODE_VERSIONS.filter((major) => major !== Number.parseInt(process.versions.node, 10))
// The gate runs much of `test:full` but little of `test:interop`, so a failure is likelier there, and it goes first.
const FULL = [suite('test'), ...otherVersions.map(testOn), suite('test:interop'), suite('test:full')]

// The case studies use real data if it is next to the checkout, and generated data otherwise.
if (existsSync(at('../shared/data'))) process.env.HEARSAY_DATA ||= at('../shared/data')

// An exit, unlike a signal, ends the processes of the commands that are running.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1))

const isGate = process.argv[2] === 'gate'
const print = (line) => process.stdout.write(`${line}\n`)
process.exitCode = await runStages(isGate ? GATE : FULL, { stopAtFailure: isGate, print })
