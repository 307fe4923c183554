import { Command } from 'commander'
import { examples } from '../help.ts'
import { collect } from '../repeatable-options.ts'
import type { WitnessFlags } from './run-witness.ts'

/** `hearsay witness`. */
export function witnessCommand(): Command {
  const command = new Command('witness')
    .description('run a voter without keys on a third machine, so that two servers survive the loss of either')
    .option('--join <SEED>', 'address of a server; repeatable [HEARSAY_JOIN]', (seed, seeds?: readonly string[]) =>
      collect(seed, seeds ?? []),
    )
    .option('--key-file <FILE>', 'file with the cluster key [HEARSAY_KEY_FILE or HEARSAY_KEY]')
    .option('--data-dir <DIR>', 'directory that keeps the vote (default ~/.hearsay/witness) [HEARSAY_DATA_DIR]')
    .option('--bind <HOST:PORT>', 'gossip address (default 0.0.0.0:7946, or loopback if the seeds are) [HEARSAY_BIND]')
    .option('--advertise <HOST:PORT>', 'address at which the servers reach it [HEARSAY_ADVERTISE]')
    .option('--name <NAME>', 'node name, unique in the cluster [HEARSAY_NAME]')
    .action(async (flags: WitnessFlags) => (await import('./run-witness.ts')).runWitness(flags))
  return examples(command, [
    'hearsay witness                   with the HEARSAY_* variables of the application',
    'hearsay witness --join 10.0.0.1 --join 10.0.0.2 --key-file /etc/hearsay.key',
  ])
}
