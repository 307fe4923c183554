import { Command, Option } from 'commander'
import { examples } from 'hearsay-agent/internal'
import type { ObjectRepairFlags } from '../object-repair/run-object-repair.ts'
import { byteCount } from './byte-count.ts'

/** Creates the `object-repair` command. */
export function objectRepairCommand(): Command {
  const apply = new Option('--apply <PLAN>', 'apply or resume the last plan that was shown, by its id')
  const command = new Command('object-repair')
    .description('make two S3 buckets equal, after showing the plan')
    .argument(
      '<BUCKET>',
      's3://BUCKET[/FOLDER] or http[s]://HOST/BUCKET[/FOLDER], with optional ?profile=NAME&region=NAME',
    )
    .argument('<OTHER>', 'the other bucket; changes go in both directions')
    .option('--dry-run', 'print the plan, and change no bucket')
    .addOption(apply.conflicts(['dryRun', 'verify', 'allowMassChange']))
    .option('--verify', 'read every object again, to find corruption')
    .option('--allow-mass-change', 'trust a bucket in which most objects were changed or deleted, and rollbacks')
    .option('--bandwidth <PER_SECOND>', 'the most bytes to copy per second in each direction, such as 5M', byteCount)
    .option('--state <DIR>', 'the folder for the history (default: in ~/.local/state/hearsay-lab)')
    .option('--json', 'print JSON Lines')
    .action(async (first: string, second: string, flags: ObjectRepairFlags) => {
      const { runObjectRepair } = await import('../object-repair/run-object-repair.ts')
      await runObjectRepair(first, second, flags)
    })
  return examples(command, [
    'hearsay-lab object-repair s3://photos s3://photos-eu --dry-run',
    'hearsay-lab object-repair s3://photos s3://photos-eu --apply 3f9c2a71b0de',
    "hearsay-lab object-repair s3://photos 'https://s3.example.com/photos?profile=backup' --verify",
  ])
}
