import { Command, InvalidArgumentError, Option } from 'commander'
import { countUpTo, examples, seedNumber } from 'hearsay-agent/internal'
import type { StudyRunOptions } from '../studies/run-study-command.ts'

/** Creates the `study` command. */
export function studyCommand(): Command {
  const command = new Command('study').description('run case studies of production systems')
  command.addCommand(listCommand())
  command.addCommand(runCommand())
  return examples(command, ['hearsay-lab study list', 'hearsay-lab study run flash-sale --report reports'])
}

function listCommand(): Command {
  const command = new Command('list')
    .description('list the studies, or the parameters of one')
    .argument('[NAME]', 'a study')
    .option('--json', 'print JSON')
    .action(async (name: string | undefined, options: { readonly json?: boolean }) => {
      const { listStudies } = await import('../studies/list-studies.ts')
      listStudies(name, options.json === true)
    })
  return examples(command, ['hearsay-lab study list', 'hearsay-lab study list cassandra'])
}

function runCommand(): Command {
  const command = new Command('run')
    .description('run a study, and print its answer and its plot')
    .argument('<NAME>', 'a study')
    .option('--nodes <N>', 'number of nodes (default: depends on the study)', countUpTo(Number.MAX_SAFE_INTEGER))
    .option('--set <NAME=VALUE>', 'set a parameter; can be repeated', addParameter)
    .option('--seed <S>', 'random seed', seedNumber, 1)
    .addOption(new Option('--data <DIR>', 'folder of real data (default: generated input)').env('HEARSAY_DATA'))
    .addOption(new Option('--real', 'run a few nodes on loopback sockets in real time').conflicts(['full', 'small']))
    .addOption(new Option('--full', 'run at the largest scale, which can take many minutes').conflicts('small'))
    .option('--small', 'run at the size that the test suite uses')
    .option('--claims', 'also print the parameters, and every claim, including unsourced ones')
    .option('--json', 'print JSON')
    .option('--report <DIR>', 'write NAME.html and the main plot, NAME.svg, to this directory')
    .action(async (name: string, options: StudyRunOptions) => {
      const { runStudyCommand } = await import('../studies/run-study-command.ts')
      await runStudyCommand(name, options)
    })
  return examples(command, [
    'hearsay-lab study run flash-sale',
    'hearsay-lab study run ride-matching --nodes 40 --seed 7 --report reports',
    'hearsay-lab study run bitcoin --data ./data --json',
    'hearsay-lab study run messaging --real',
  ])
}

function addParameter(text: string, previous: Readonly<Record<string, number>> = {}): Record<string, number> {
  const [, name, value] = /^([^=]+)=\s*(\S+)$/.exec(text) ?? []
  if (name === undefined || !Number.isFinite(Number(value)))
    throw new InvalidArgumentError('It must be a parameter and a number, such as nodes=50.')
  return { ...previous, [name]: Number(value) }
}
