import type { TestContext } from 'vitest'
import { findPeer, missingPeer, type PeerProgram } from './peers.ts'

/** Returns the failure message for a skip under `CI=true`, or undefined where skipping is allowed. */
export function forbiddenSkip(reason: string): string | undefined {
  return process.env['CI'] === 'true' ? `${reason} (with CI=true nothing may be skipped)` : undefined
}

/** Returns the path of a peer program. If it is missing, skips the test, or fails it under `CI=true`. */
export function requirePeer(name: PeerProgram, context: TestContext): string {
  const path = findPeer(name)
  if (path !== undefined) return path
  const failure = forbiddenSkip(missingPeer(name))
  if (failure !== undefined) throw new Error(failure)
  return context.skip(missingPeer(name))
}
