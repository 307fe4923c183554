import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { VERSION } from 'hearsay-agent/internal'

/** Matches this module's path inside a checkout. It covers the source, compiled and bundled versions of the module. */
const PATH_IN_CHECKOUT = /(?:\.build\/)?packages\/lab\/(?:src\/cli\/sim|dist)\/[^/]+$/

/**
 * Returns the package version, such as `0.2.0`. In a git checkout of hearsay, the commit is appended:
 * `0.2.0+1a2b3c4d5e6f`. If there are uncommitted changes, `-dirty` is appended too.
 */
export function codeVersion(): string {
  const root = checkoutRoot(import.meta.url)
  if (root === undefined || !existsSync(join(root, '.git'))) return VERSION
  try {
    const args = ['describe', '--always', '--dirty', '--abbrev=12', '--exclude=*']
    const commit = execFileSync('git', args, { cwd: root, encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] })
    return `${VERSION}+${commit.trim()}`
  } catch {
    return VERSION // git is not installed
  }
}

/** Returns the root of the hearsay git checkout that contains this module, or `undefined` for an installed package. */
export function checkoutRoot(moduleUrl: string): string | undefined {
  return PATH_IN_CHECKOUT.test(moduleUrl) ? fileURLToPath(moduleUrl.replace(PATH_IN_CHECKOUT, '')) : undefined
}
