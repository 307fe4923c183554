import { parentPort } from 'node:worker_threads'
import { runScenarios } from './scenarios.ts'

/** Runs every scenario with seed 1, in a worker thread, and reports the outcomes. */
parentPort?.postMessage(await runScenarios(1), [])
