import { respondToParent } from '../support/run-in-child.ts'
import { runFuzz } from './run-fuzz.ts'

/** Runs the fuzzer in its own process, so that an uncaught error is fatal and garbage collection can be forced. */
await respondToParent(runFuzz)
