import { DEFAULT_HTTP_ADDRESS } from '../default-address.ts'

/**
 * How a setting is written: one text, several, `key=value` pairs, names that have settings of their own in a file, texts
 * that may have settings of their own there instead, or yes and no.
 */
export type SettingKind = 'text' | 'list' | 'map' | 'sections' | 'entries' | 'switch'

/** One setting of the agent, whichever way it comes in. */
export interface Setting {
  /** Its key in a configuration file. */
  readonly key: string
  readonly kind: SettingKind
  /** What stands for the value in `--help`. */
  readonly placeholder: string
  readonly help: string
  /** Its flag, where that is not the key in kebab-case. */
  readonly flag?: string
  /** Another flag that means the same, for those who know it from elsewhere. */
  readonly alias?: string
}

/** Every setting of `hearsay agent`: flags, environment, file keys and `--help` all derive from this list. */
export const SETTINGS: readonly Setting[] = [
  { key: 'name', kind: 'text', placeholder: 'NAME', help: 'unique in the cluster (default: the host’s name)' },
  { key: 'bind', kind: 'text', placeholder: 'HOST:PORT', help: 'gossip over UDP and TCP (default 127.0.0.1:7946)' },
  { key: 'advertise', kind: 'text', placeholder: 'HOST:PORT', help: 'what others are told, where it is not bind' },
  {
    key: 'http',
    kind: 'text',
    placeholder: 'HOST:PORT',
    help: `where the agent answers over HTTP, or "off" (default ${DEFAULT_HTTP_ADDRESS})`,
  },
  {
    key: 'rpc',
    kind: 'text',
    placeholder: 'HOST:PORT',
    help: 'where the agent answers Serf’s command line (default "off"; Serf’s place is 127.0.0.1:7373)',
  },
  {
    key: 'rpcAuthFile',
    kind: 'text',
    placeholder: 'FILE',
    help: 'file with the key that clients of --rpc must give (default: none need be)',
  },
  {
    key: 'monitor',
    kind: 'text',
    placeholder: 'HOST:PORT',
    help: 'where health and metrics alone are answered, to whoever can reach it (default: only at http)',
  },
  {
    key: 'metricsCompat',
    kind: 'list',
    placeholder: 'NAMES',
    help: 'memberlist_client: metrics have the names of Mimir and Loki too',
  },
  {
    key: 'join',
    kind: 'list',
    placeholder: 'HOST:PORT',
    help: 'a member to join, or srv:NAME, mdns:NAME, file:PATH, exec:COMMAND; may be repeated',
  },
  { key: 'tags', flag: 'tag', kind: 'map', placeholder: 'KEY=VALUE', help: 'a tag of this member; may be repeated' },
  {
    key: 'key',
    kind: 'list',
    placeholder: 'BASE64',
    help: 'secret key, 16, 24 or 32 bytes; of several the first encrypts (others can read it in the process list: prefer --key-file)',
  },
  { key: 'keyFile', kind: 'text', placeholder: 'FILE', help: 'file with one key a line, or a JSON list as Serf’s' },
  {
    key: 'keyring',
    kind: 'text',
    placeholder: 'FILE',
    help: 'where keys are kept when they change, a JSON list as Serf’s; --key begins it',
  },
  { key: 'label', kind: 'text', placeholder: 'LABEL', help: 'packets of other clusters are dropped' },
  { key: 'profile', kind: 'text', placeholder: 'NAME', help: 'timing: lan, wan or local (default lan)' },
  {
    key: 'dialect',
    kind: 'text',
    placeholder: 'NAME',
    help: 'serf (default), alertmanager, or memberlist for a bare member',
  },
  {
    key: 'transport',
    kind: 'text',
    placeholder: 'NAME',
    help: 'udp+tcp (default), or tcp where there is no UDP (all members must be hearsay’s), or alertmanager-tls',
  },
  {
    key: 'tls',
    kind: 'map',
    placeholder: 'KEY=FILE',
    help: 'mutual TLS for streams: cert, key and ca, each a PEM file; may be repeated',
  },
  { key: 'swim', kind: 'map', placeholder: 'KEY=VALUE', help: 'overrides one setting of the profile; may be repeated' },
  { key: 'serf', kind: 'map', placeholder: 'KEY=VALUE', help: 'overrides one setting of Serf’s; may be repeated' },
  {
    key: 'accrual',
    kind: 'map',
    placeholder: 'KEY=VALUE',
    help: 'heartbeats as evidence beside probes, with this setting of theirs; may be repeated',
  },
  {
    key: 'broadcasts',
    kind: 'switch',
    placeholder: '',
    help: 'take part in topics (default yes, where the dialect is serf)',
  },
  {
    key: 'partition',
    kind: 'map',
    placeholder: 'KEY=VALUE',
    help: 'watch for partitions; expected=N says with how many members the cluster begins; may be repeated',
  },
  {
    key: 'stores',
    flag: 'store',
    kind: 'sections',
    placeholder: 'NAME',
    help: 'a replicated store to open; may be repeated, and has settings of its own in a file',
  },
  { key: 'dataDir', kind: 'text', placeholder: 'DIR', help: 'where stores are kept (default: in memory)' },
  {
    key: 'snapshot',
    kind: 'text',
    placeholder: 'FILE',
    help: 'keeps who is there and which events were seen, as serf agent does, or "off" (default: in the data directory)',
  },
  { key: 'rejoin', kind: 'switch', placeholder: '', help: 'go back to the snapshot’s cluster even after a leave' },
  {
    key: 'handlers',
    flag: 'on',
    alias: 'event-handler',
    kind: 'entries',
    placeholder: 'EVENTS=COMMAND',
    help: 'run a program, without a shell, for member-join, member-failed, user:NAME, query:NAME…; may be repeated',
  },
  { key: 'compress', kind: 'switch', placeholder: '', help: 'compress what is sent (default yes)' },
  {
    key: 'insecure',
    kind: 'switch',
    placeholder: '',
    help: 'allow to bind gossip beyond loopback without a key, and HTTP beyond loopback',
  },
  { key: 'logLevel', kind: 'text', placeholder: 'LEVEL', help: 'debug, info, warn or error (default info)' },
  { key: 'logFormat', kind: 'text', placeholder: 'FORMAT', help: 'text or json (default text)' },
]

/** The flag of a setting, without dashes. */
export function flagOf({ key, flag }: Setting): string {
  return flag ?? key.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
}

/** The environment variable of a setting. */
export function variableOf({ key }: Setting): string {
  return `HEARSAY_${key.replaceAll(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase()}`
}

/** The variable that names the configuration file. */
export const CONFIG_VARIABLE = 'HEARSAY_CONFIG'
