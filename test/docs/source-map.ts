import { readFileSync } from 'node:fs'
import { inProject } from '../support/project.ts'

/** A row of the table in docs/lab.md that leads from each algorithm, system and scenario to its command. */
export interface Row {
  readonly subject: string
  /** The command without the leading `npx`. */
  readonly command: string
  readonly duration: string
}

const page = readFileSync(inProject('docs/lab.md'), 'utf8')
const ROW = /^\| (.+?) \| .+ \| `npx (hearsay-lab [^`]+)` \| (.+) \|$/gm

/** The rows of all parts of that table. */
export const rows: readonly Row[] = [...page.matchAll(ROW)].map(([, subject = '', command = '', duration = '']) => ({
  subject,
  command,
  duration,
}))
