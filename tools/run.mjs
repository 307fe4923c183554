#!/usr/bin/env node
// The entry point of every npm script. It installs and builds what is missing, then runs the command. It is plain
// JavaScript without dependencies, because it runs before anything is installed.
import { checkNode } from './setup/node-version.mjs'

checkNode()

const [, , command = '', ...rest] = process.argv
const { commands } = await import('./setup/commands.mjs')
const run = commands[command]
if (run === undefined) {
  process.stderr.write(`hearsay: unknown command "${command}"; expected one of: ${Object.keys(commands).join(', ')}\n`)
  process.exitCode = 2
} else {
  await run(rest)
}
