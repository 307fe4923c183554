import { CliError, EXIT } from 'hearsay-agent/internal'
import { didYouMean } from 'hearsay-common'
import { studies } from '../../studies/index.ts'
import type { Study } from '../../studies/study.ts'

/** Returns the study with this name or alias, in any case. @throws CliError if the name is unknown */
export function chooseStudy(name: string): Study {
  const study = studies.find((candidate) => namesOf(candidate).includes(name.toLowerCase().replaceAll(' ', '-')))
  if (study !== undefined) return study
  const hint = didYouMean(name, studies.flatMap(namesOf), '.')
  throw new CliError(EXIT.usage, `unknown study "${name}"${hint} "hearsay-lab study list" shows all names`)
}

function namesOf({ name, aliases = [] }: Study): string[] {
  return [name, ...aliases]
}
