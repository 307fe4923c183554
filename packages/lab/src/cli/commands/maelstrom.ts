import { Command, InvalidArgumentError } from 'commander'
import { durationHelp, durationIn, examples } from 'hearsay-agent/internal'

const MAX_BATCH_MS = 60_000

/** Creates the `maelstrom` command. */
export function maelstromCommand(): Command {
  const command = new Command('maelstrom')
    .description('run a Maelstrom node, speaking its JSON protocol on standard input and output')
    .argument('<WORKLOAD>', 'echo, unique-ids, broadcast, g-set, g-counter, pn-counter or txn-rw-register')
    .option('--batch <DURATION>', durationHelp('how long to batch messages to the same node', 'ms'), batchMs)
    .action(async (workload: string, { batch }: { batch?: number }) => {
      const { runMaelstrom } = await import('../maelstrom/run-maelstrom.ts')
      await runMaelstrom(workload, batch === undefined ? {} : { batchMs: batch })
    })
  return examples(command, [
    'maelstrom test -w broadcast --bin ./node.sh --node-count 25 --rate 100 --latency 100 --time-limit 20',
    '   where node.sh is: #!/bin/sh',
    '                     exec hearsay-lab maelstrom broadcast "$@"',
    'hearsay-lab maelstrom broadcast --batch 100ms      fewer messages, higher latency',
  ])
}

function batchMs(text: string): number {
  const value = durationIn('ms', { allowZero: true })(text)
  if (value <= MAX_BATCH_MS) return value
  throw new InvalidArgumentError('It must be a duration of at most 1m.')
}
