import { parentPort } from 'node:worker_threads'
import { runScenarios } from './scenarios.ts'

/** Runs every scenario with seed 1, in a worker thread or a child process, and reports the outcomes. */
const outcomes = await runScenarios(1)
if (parentPort === null) process.stdout.write(`${JSON.stringify([process.version, ...outcomes])}\n`)
else parentPort.postMessage(outcomes, [])
