import { serveParent } from '../../support/forked-process.ts'
import type { ContestantName } from './contestant.ts'
import type { Load } from './load.ts'
import { warmUp, Trial } from './trial.ts'

// Entry point of the child process that runs one contestant. See startTrial.
const [, , name, nodes] = process.argv
const trial = warmUp(name as ContestantName).then(() => Trial.start(name as ContestantName, Number(nodes)))
serveParent(async (load: Load) => (await trial).run(load))
