import pc from 'picocolors'
import { Output, outputMode, terminalSize, wrapText } from 'hearsay-agent/internal'
import { KINDS } from '../../experiments/group-claims.ts'
import { experiments } from '../../experiments/index.ts'
import { SUMMARIES } from '../../experiments/summaries.ts'
import { formatDuration } from '../duration.ts'

/** Prints the list of experiments. */
export function listExperiments(isJson: boolean): void {
  const output = new Output(outputMode(isJson))
  if (isJson) {
    const listed = experiments.map(({ id, title, source, seconds, parameters, claims }) => ({
      id,
      title,
      source,
      seconds,
      parameters,
      claims,
    }))
    return output.json({ schema: 1, experiments: listed })
  }
  if (output.mode === 'human') {
    for (const { id, title, seconds } of experiments) {
      const question = wrapText(SUMMARIES[id]?.question ?? title, terminalSize(process.stdout).columns - 2)
      output.line([`${pc.bold(id)} (${formatDuration(seconds)})`, ...question].join('\n  '))
    }
    return
  }
  output.rows(
    [],
    experiments.map(({ id, claims, title, seconds }) => {
      const counts = ['published', 'formula', 'guard'].map(
        (kind) => claims.filter(({ provenance }) => KINDS[provenance] === kind).length,
      )
      return [id, ...counts.map(String), title, formatDuration(seconds)]
    }),
  )
}
