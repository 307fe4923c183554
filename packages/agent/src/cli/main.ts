#!/usr/bin/env node
import { main } from './program.ts'
import { exitOnClosedOutput } from './run-command-line.ts'

exitOnClosedOutput()
await main(process.argv.slice(2))
