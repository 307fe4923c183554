import { object } from 'hearsay-common'
import { oneOf } from '../../experiments/scenario/reject-unknown-fields.ts'
import { checkRun, type Run } from '../../playground/index.ts'
import { PROTOCOLS, type Setting } from '../../playground/protocols.ts'

/** The content of a scenario file that has a `protocol` field. */
export interface PlaygroundFile {
  readonly run: Run
  /** A boolean setting. `sim run` runs the scenario once without this setting, and once with it. */
  readonly compare: Setting | undefined
}

/** Validates a scenario file that has a `protocol` field. @throws RangeError if a field is invalid */
export function checkPlaygroundFile(value: unknown): PlaygroundFile {
  const { compare, ...fields } = object(value, 'run')
  const run = checkRun(fields)
  if (compare === undefined) return { run, compare }
  const flags = PROTOCOLS[run.protocol].settings.filter(({ type }) => type === 'boolean')
  if (flags.length === 0) throw new RangeError(`compare: ${run.protocol} has no boolean setting; remove this field`)
  const chosen = oneOf(
    compare,
    flags.map(({ key }) => key),
    'compare',
  )
  return { run, compare: flags.find(({ key }) => key === chosen) }
}
