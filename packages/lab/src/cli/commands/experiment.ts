import { availableParallelism } from 'node:os'
import { Command } from 'commander'
import { countUpTo, examples, seedNumber, shareAboveZero } from 'hearsay-agent/internal'
import { MAX_THREADS } from '../../workers/worker-pool.ts'
import type { ExperimentRunOptions } from '../experiments/command-options.ts'

const MAX_RUNS = 1000

/** Creates the `experiment` command. */
export function experimentCommand(): Command {
  const command = new Command('experiment').description('reproduce published results')
  command.addCommand(listCommand())
  command.addCommand(runCommand())
  return examples(command, [
    'hearsay-lab experiment list',
    'hearsay-lab experiment run infect-and-die',
    'hearsay-lab experiment run --all --report reports',
  ])
}

function listCommand(): Command {
  const command = new Command('list')
    .description('list the experiments')
    .option('--json', 'print JSON')
    .action(async (options: { readonly json?: boolean }) => {
      const { listExperiments } = await import('../experiments/list-experiments.ts')
      listExperiments(options.json === true)
    })
  return examples(command, ['hearsay-lab experiment list', 'hearsay-lab experiment list --json | jq .experiments[].id'])
}

function runCommand(): Command {
  const command = new Command('run')
    .description('run experiments and check their claims against the measurements')
    .argument('[ID...]', 'experiment ids')
    .option('--all', 'run every experiment')
    .option('--runs <N>', 'repeat each experiment N times with different seeds', countUpTo(MAX_RUNS), 1)
    .option('--seed <S>', 'random seed', seedNumber, 1)
    .option(
      '--scale <X>',
      'fraction of the full size, above 0 and at most 1; the accepted ranges assume 1',
      shareAboveZero,
      1,
    )
    .option(
      '--workers <N>',
      `worker threads (default: one per core, ${availableParallelism()} here)`,
      countUpTo(MAX_THREADS),
    )
    .option('--json', 'print JSON')
    .option('--claims', 'also print every claim, with its measurement and verdict')
    .option('--report <DIR>', 'write an HTML report to this directory')
    .action(async (ids: readonly string[], options: ExperimentRunOptions) => {
      const { runExperimentsCommand } = await import('../experiments/run-experiments.ts')
      await runExperimentsCommand(ids, options)
    })
  return examples(command, [
    'hearsay-lab experiment run infect-and-die',
    'hearsay-lab experiment run --all --seed 7 --report reports',
    'hearsay-lab experiment run pull-survival --scale 0.1 --json',
  ])
}
