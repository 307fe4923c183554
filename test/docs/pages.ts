import { readdirSync } from 'node:fs'
import { posix } from 'node:path'
import { inProject } from '../support/project.ts'

const GENERATED_FOLDER = /^(?:node_modules|dist|coverage|\.(?!github$).*)$/

/** Lists Markdown files without calling git, so that the tests also run in a source archive. */
export function markdownBelow(folder: string): string[] {
  return readdirSync(inProject(folder), { withFileTypes: true })
    .flatMap((entry) => {
      const path = posix.join(folder, entry.name)
      if (entry.isDirectory()) return GENERATED_FOLDER.test(entry.name) ? [] : markdownBelow(path)
      // An API report is generated, and its code is not an example.
      return /(?<!\.api)\.md$/.test(entry.name) ? [path] : []
    })
    .toSorted()
}
