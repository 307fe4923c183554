import { execFileSync } from 'node:child_process'

/** Returns the current commit hash, or `unknown` if git is unavailable. */
export function commitId(): string {
  try {
    return execFileSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim()
  } catch {
    return 'unknown'
  }
}
