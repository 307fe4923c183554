import { CliError, EXIT, Output, outputMode } from 'hearsay-agent/internal'
import { didYouMean } from 'hearsay-common'
import { type SweepTask, tasks } from '../../sweep/index.ts'

/** Lists the sweep tasks, or the parameters and results of one task. */
export function listTasks(name: string | undefined, isJson: boolean): void {
  const output = new Output(outputMode(isJson))
  const chosen = name === undefined ? tasks : [requireTask(name)]
  if (isJson) output.json({ schema: 1, tasks: chosen.map(describe) })
  else if (name === undefined)
    output.rows(
      ['TASK', 'DESCRIPTION'],
      tasks.map(({ name: title, description }) => [title, description]),
    )
  else for (const task of chosen) printTaskDetails(output, task)
}

function requireTask(name: string): SweepTask {
  const task = tasks.find((candidate) => candidate.name === name)
  if (task !== undefined) return task
  const names = tasks.map((known) => known.name)
  throw new CliError(
    EXIT.notFound,
    `unknown task "${name}"${didYouMean(name, names, `. Valid names: ${names.join(', ')}`)}`,
  )
}

function describe({ name, description, parameters, results }: SweepTask): object {
  return { name, description, parameters, results }
}

function printTaskDetails(output: Output, { parameters, results }: SweepTask): void {
  const rows = Object.entries(parameters).map(([name, { default: defaultValue, min, max, description }]) => [
    name,
    String(defaultValue),
    `${min} to ${max}`,
    description,
  ])
  output.rows(['PARAMETER', 'DEFAULT', 'RANGE', 'DESCRIPTION'], rows)
  output.rows(
    ['RESULT', 'DESCRIPTION'],
    Object.entries(results).map(([name, description]) => [name, description]),
  )
}
