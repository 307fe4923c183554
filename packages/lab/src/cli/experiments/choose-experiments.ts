import { CliError, EXIT } from 'hearsay-agent/internal'
import { nearest } from 'hearsay-common'
import type { Experiment } from '../../experiments/index.ts'

/**
 * Returns the requested experiments in command-line order, without duplicates.
 *
 * @throws CliError if no experiment was requested, or an id is unknown.
 */
export function chooseExperiments(
  all: readonly Experiment[],
  ids: readonly string[],
  wantsAll: boolean,
): readonly Experiment[] {
  if (wantsAll && ids.length > 0) throw new CliError(EXIT.usage, 'specify either experiment ids or --all, not both')
  if (wantsAll) return all
  if (ids.length === 0) {
    throw new CliError(EXIT.usage, 'specify experiment ids or --all; "hearsay-lab experiment list" shows the ids')
  }
  return [...new Set(ids)].map((id) => find(all, id))
}

function find(all: readonly Experiment[], id: string): Experiment {
  const found = all.find((experiment) => experiment.id === id)
  if (found !== undefined) return found
  const guess = nearest(
    id,
    all.map((experiment) => experiment.id),
  )
  throw new CliError(EXIT.usage, `unknown experiment "${id}"${guess === undefined ? '' : `; did you mean "${guess}"?`}`)
}
