import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'

/** The repository root. */
export const ROOT = dirname(dirname(dirname(fileURLToPath(import.meta.url))))

/** Resolves a path relative to the repository root. */
export function at(...parts) {
  return join(ROOT, ...parts)
}

/** Returns the text of a file, or undefined if it does not exist. */
export function readIfExists(path) {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return undefined
  }
}

/** Replaces a file by renaming, so that a node_modules hard-linked from another clone is not modified there. */
export function replaceFile(path, text) {
  const fresh = `${path}.${process.pid}`
  writeFileSync(fresh, text)
  renameSync(fresh, path)
}

/** Lists the files below a folder, sorted, with slashes and relative to the repository root. A missing folder has none. */
export function listFiles(folder) {
  const found = []
  const pending = [at(folder)]
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (statSync(next, { throwIfNoEntry: false }) === undefined) continue
    for (const entry of readdirSync(next, { withFileTypes: true })) {
      const path = join(next, entry.name)
      if (entry.isDirectory()) pending.push(path)
      else found.push(relative(ROOT, path).replaceAll('\\', '/'))
    }
  }
  return found.sort()
}

/** Hashes the names and contents of files. */
export function hashFiles(files) {
  const hash = createHash('sha256')
  for (const file of files)
    hash
      .update(`${file}\0`)
      .update(readFileSync(at(file)))
      .update('\0')
  return hash.digest('hex')
}
