#!/usr/bin/env node
import { exitOnClosedOutput } from 'hearsay-agent/internal'
import { main } from './program.ts'

exitOnClosedOutput()
await main(process.argv.slice(2))
