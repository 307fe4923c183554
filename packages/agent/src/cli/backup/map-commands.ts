import { Command, Option } from 'commander'
import type { ImportSettings, RedisFormatName } from 'hearsay/unstable/admin'
import { addClientOptions } from '../command-context.ts'
import { examples } from '../help.ts'
import { addSelectionOptions } from '../store/store-options.ts'
import { type BackupFlags, downloadBackup } from './download.ts'
import type { ImportFlags } from './redis-import.ts'
import { type RestoreFlags, restoreFile } from './upload.ts'

/** The library has the formats themselves, and is too slow to load for every command. */
const FORMATS: Readonly<Record<RedisFormatName, true>> = {
  'connect-redis': true,
  'better-auth': true,
  unstorage: true,
  keyv: true,
  'keyv-cache': true,
  'rate-limit-redis': true,
  'rate-limiter-flexible': true,
  'fastify-rate-limit': true,
  text: true,
  json: true,
  number: true,
  bytes: true,
}
const KEYV_SETUPS: readonly NonNullable<ImportSettings['keyvSetup']>[] = ['createKeyv-5', 'no-key-prefix', 'keyv-6']

/** `hearsay map backup`, `restore` and `import`. */
export function mapBackupCommands(): Command[] {
  return [backupCommand(), restoreCommand(), importCommand()]
}

function backupCommand(): Command {
  const command = new Command('backup')
    .description('save a backup of a map to a file, while the map keeps serving')
    .argument('<MAP>', 'the name of the map')
    .argument('<FILE>', 'the file on this machine; an existing one is replaced once the backup is complete')
    .option('--force', 'leave out the keys of members that are away, and let a backup without keys replace any file')
    .action((name: string, path: string, flags: BackupFlags) => downloadBackup('map', { name }, path, flags))
  return examples(addClientOptions(command), ['hearsay map backup sessions sessions.backup'])
}

function restoreCommand(): Command {
  const command = new Command('restore')
    .description('verify a backup and add the keys that the map has lost; newer writes and deletions win')
    .argument('<MAP>', 'the name of the map')
    .argument('<FILE>', 'the backup on this machine')
    .option('--overwrite', 'also undo later writes and deletions, except those of sessions')
    .option(
      '--force',
      'also fill lost shards that have deleted keys since; with --overwrite, also add cleared sessions',
    )
    .option('--dry-run', 'list the keys that would change, and write nothing')
    .option('--from-map <NAME>', 'name of the map that was backed up, if it is another one')
    .action((name: string, path: string, flags: RestoreFlags & { readonly fromMap?: string }) =>
      restoreFile('map', { name, fromMap: flags.fromMap }, path, flags),
    )
  return examples(addClientOptions(addSelectionOptions(command)), [
    'hearsay map restore sessions sessions.backup',
    'hearsay map restore plans plans.backup --overwrite --key asha',
  ])
}

function importCommand(): Command {
  const from = new Option('--from <URL>', 'redis://HOST, or rediss://HOST for TLS; a password is safer in the variable')
  const format = new Option('--as <FORMAT>', 'the library that wrote the keys, or the type of plain values')
  const command = new Command('import')
    .description('make a map equal to a running Redis, apart from what the application has changed since')
    .argument('<MAP>', 'the name of the map')
    .addOption(from.env('REDIS_URL').makeOptionMandatory())
    .addOption(format.choices(Object.keys(FORMATS)).makeOptionMandatory())
    .option(
      '--from-prefix <PREFIX>',
      'the prefix of the keys in Redis, which is removed (default: that of the library)',
    )
    .option('--to-prefix <PREFIX>', 'the prefix or namespace in hearsay (default: that of the adapter)')
    .addOption(
      new Option('--keyv-setup <SETUP>', 'how Keyv is created, if its keys do not show that').choices(KEYV_SETUPS),
    )
    .option('--match <PATTERN>', 'only the Redis keys that match this pattern of SCAN (default: all with the prefix)')
    .addOption(new Option('--follow', 'keep copying changes and logouts until interrupted').conflicts('dryRun'))
    .option('--overwrite', "also undo the application's writes and deletions, except those of sessions")
    .option('--force', 'go on although Redis looks emptied or has a new address, or the map has forgotten deletions')
    .option('--keep-others', 'leave the keys alone that were imported from another address or database')
    .option('--dry-run', 'list the keys that would change, and write nothing')
    .option('--redis-ca <FILE>', 'trust these CA certificates, instead of the public ones')
    .option('--redis-cert <FILE>', 'client certificate for Redis')
    .option('--redis-key <FILE>', 'private key of that certificate')
    .action(async (name: string, flags: ImportFlags) =>
      (await import('./redis-import.ts')).importFromRedis(name, flags),
    )
  return examples(addClientOptions(command), [
    'hearsay map import sessions --from redis://10.0.0.9 --as connect-redis --follow',
    'hearsay map import limits --from redis://10.0.0.9 --as rate-limit-redis',
    'hearsay map import plans --from redis://10.0.0.9/2 --as json --from-prefix plan:',
  ])
}
