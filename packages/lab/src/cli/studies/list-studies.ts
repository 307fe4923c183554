import { Output, outputMode } from 'hearsay-agent/internal'
import { studies } from '../../studies/index.ts'
import type { Study } from '../../studies/study.ts'
import { chooseStudy } from './choose-study.ts'

/** Prints the list of studies, or the parameters of the `chosen` study. */
export function listStudies(chosen: string | undefined, isJson: boolean): void {
  const output = new Output(outputMode(isJson))
  const listed = chosen === undefined ? studies : [chooseStudy(chosen)]
  if (isJson) return output.json({ schema: 1, studies: listed })
  if (chosen !== undefined) return printParameters(output, listed[0] as Study)
  output.rows(
    ['STUDY', 'DURATION', 'NODES', 'ALIASES', 'TITLE'],
    listed.map(({ name, seconds, parameters, aliases = [], title }) => [
      name,
      `${seconds} s`,
      `${parameters['nodes']?.default}`,
      aliases.join(','),
      title,
    ]),
  )
}

function printParameters(output: Output, { title, question, parameters, sizes }: Study): void {
  if (output.mode !== 'tsv') output.line(`${title}\n${question}\n`)
  const rows = Object.entries(parameters).map(([name, spec]) => [
    name,
    ...[{}, sizes.small, sizes.real, sizes.full].map((size: Study['sizes']['full']) =>
      String(size[name] ?? spec.default),
    ),
    `${spec.min} to ${spec.max}`,
    spec.description,
  ])
  output.rows(['PARAMETER', 'DEFAULT', 'SMALL', 'REAL', 'FULL', 'RANGE', 'DESCRIPTION'], rows)
}
