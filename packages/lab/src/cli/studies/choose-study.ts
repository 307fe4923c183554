import { CliError, EXIT } from 'hearsay-agent/internal'
import { nearest } from 'hearsay-common'
import { studies } from '../../studies/index.ts'
import type { Study } from '../../studies/study.ts'

/**
 * Returns the study with this name. @throws CliError if the name is unknown. The error suggests the closest known name.
 */
export function chooseStudy(name: string): Study {
  const study = studies.find((candidate) => candidate.name === name)
  if (study !== undefined) return study
  const names = studies.map((known) => known.name)
  const advice = `did you mean "${nearest(name, names)}"? "hearsay-lab study list" shows all names`
  throw new CliError(EXIT.usage, `unknown study "${name}"; ${advice}`)
}
