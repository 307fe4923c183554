#!/usr/bin/env node
import { LogOutput } from '../log/log-output.ts'
import { guardSignals } from './termination-signals.ts'

const args = process.argv.slice(2)
guardSignals(args[0] === 'agent' || args[0] === 'witness') // before the other modules load
const [{ main }, { exitOnClosedOutput }] = await Promise.all([import('./program.ts'), import('./run-command-line.ts')])
exitOnClosedOutput()
await main(args)
if (args[0] === 'agent') {
  // Neither a stalled reader nor a child process may keep an agent that has stopped from exiting.
  setTimeout(() => process.exit(), 5000)
  setInterval(() => {
    const isWriting = LogOutput.current?.isWriting || process.stdout.writableLength + process.stderr.writableLength > 0
    if (!isWriting) process.exit()
  }, 1)
}
