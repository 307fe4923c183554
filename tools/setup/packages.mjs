// @ts-check
import { existsSync, rmSync } from 'node:fs'
import { runChild } from './child.mjs'
import { withLock } from './lock.mjs'
import { log } from './log.mjs'
import { at, readIfExists } from './root.mjs'

/** npm's record of node_modules, which it writes when an installation is complete. */
const INSTALLED = 'node_modules/.package-lock.json'
const DEV_WORKSPACE = 'tools/dev-dependencies'

/**
 * @typedef {{ version?: string, resolved?: string, dev?: boolean, devOptional?: boolean, optional?: boolean,
 *   peer?: boolean, devDependencies?: Record<string, string> }} Entry A package in a lock file.
 */

/**
 * Installs the locked dependencies of a project, unless they are there already.
 * @param {{ dev: boolean, folder?: string }} options - Without `dev`, only what builds and runs hearsay is installed.
 */
export function ensurePackages({ dev, folder = '.' }) {
  return withLock(async () => {
    const installed = packagesOf(at(folder, INSTALLED))
    const locked = packagesOf(at(folder, 'package-lock.json')) ?? {}
    const buildTools = Object.keys(locked['']?.devDependencies ?? {}).map((name) => `node_modules/${name}`)
    /** @type {(pair: [string, Entry]) => boolean} */
    const isMissing = ([path, entry]) => {
      const isForTests =
        (entry.dev || entry.devOptional || entry.peer || entry.resolved === DEV_WORKSPACE) && !buildTools.includes(path)
      if (!path.includes('node_modules/') || (!dev && isForTests)) return false
      if (installed?.[path] === undefined) return !entry.optional
      return installed[path].version !== entry.version || !existsSync(at(folder, path, 'package.json'))
    }
    if (!Object.entries(locked).some(isMissing)) return
    log(dev ? 'installing the development dependencies…' : 'installing the dependencies…')
    // `npm ci` would empty node_modules under a cluster that is running.
    const command = installed === undefined ? ['ci'] : ['install', '--no-save']
    // Without the last flag, npm keeps the optional peers that only the tests use.
    const scope = [
      '--include=dev',
      ...(folder === '.' ? ['--workspaces', '--include-workspace-root'] : []),
      ...(dev ? [] : ['--workspace=packages', '--legacy-peer-deps']),
    ]
    rmSync(at(folder, INSTALLED), { force: true }) // so that an interrupted installation starts over
    const code = await runChild('npm', [...command, ...scope, '--loglevel=warn'], { cwd: at(folder) })
    if (code !== 0) throw new Error(`npm ${command[0]} failed with exit code ${code}`)
  })
}

/** @type {(file: string) => Record<string, Entry> | undefined} */
function packagesOf(file) {
  const text = readIfExists(file)
  return text === undefined ? undefined : JSON.parse(text).packages
}
