import { Command } from 'commander'
import { countUpTo, durationHelp, durationIn, examples, seedNumber } from 'hearsay-agent/internal'
import type { SimReplayOptions } from '../sim/replay-sim.ts'
import type { SimRunOptions } from '../sim/run-sim.ts'
import { traceFile } from '../sim/trace-option.ts'

const MAX_FORKS = 1_000_000

/** Creates the `sim` command. */
export function simCommand(): Command {
  const command = new Command('sim').description('simulate a cluster of real nodes in virtual time')
  for (const sub of [runCommand(), replayCommand()]) command.addCommand(sub)
  return examples(command, [
    'hearsay-lab sim run scenario.yaml',
    'hearsay-lab sim replay scenario-1.replay.json      replay a failed run',
  ])
}

function runCommand(): Command {
  const command = new Command('run')
    .description('run a scenario and check its properties')
    .argument('<FILE>', 'the scenario, in YAML or JSON; "-" reads standard input')
    .option('--seed <N>', 'override the seed of the scenario', seedNumber)
    .option('--shrink', 'if a property is violated, find a minimal set of faults and nodes that violates it')
    .option(
      '--replay-file <FILE>',
      'always write a replay file to this path (default: only on failure, next to the scenario)',
    )
    .option('--check-determinism', 'run twice and report the first difference')
    .option('--trace <FILE>', 'write a full trace: .json for Perfetto, .jsonl for JSON Lines', traceFile)
    .option('--member-events', 'print the membership events that each node emitted')
    .option('--json', 'print JSON')
    .action(async (file: string, options: SimRunOptions) => {
      const { runSim } = await import('../sim/run-sim.ts')
      await runSim(file, options)
    })
  return examples(command, [
    'hearsay-lab sim run scenario.yaml',
    'hearsay-lab sim run scenario.yaml --seed 7 --shrink',
    'hearsay-lab sim run scenario.yaml --trace trace.json',
  ])
}

function replayCommand(): Command {
  const command = new Command('replay')
    .description('replay a run from a replay file, or from a scenario and a seed')
    .argument('<FILE|SEED>', 'a replay file written by "hearsay-lab sim run", or a seed if --scenario is set')
    .option('--scenario <FILE>', 'the scenario to run with SEED, in YAML or JSON')
    .option('--until <DURATION>', durationHelp('stop at this virtual time', 'ms'), durationIn('ms'))
    .option('--events <N>', 'stop after N simulation events', countUpTo(Number.MAX_SAFE_INTEGER))
    .option(
      '--fork <N>',
      'continue from the stopping point with N other seeds, and count the failures',
      countUpTo(MAX_FORKS),
    )
    .option('--seed <N>', 'random seed for --fork', seedNumber, 1)
    .option('--trace <FILE>', 'write a full trace: .json for Perfetto, .jsonl for JSON Lines', traceFile)
    .option('--member-events', 'print the membership events that each node emitted')
    .option('--json', 'print JSON')
    .action(async (target: string, options: SimReplayOptions) => {
      const { replaySim } = await import('../sim/replay-sim.ts')
      await replaySim(target, options)
    })
  return examples(command, [
    'hearsay-lab sim replay scenario-1.replay.json',
    'hearsay-lab sim replay scenario-1.replay.json --until 20s --trace trace.json',
    'hearsay-lab sim replay scenario-1.replay.json --until 20s --fork 100',
    'hearsay-lab sim replay 7 --scenario scenario.yaml',
  ])
}
