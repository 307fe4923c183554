/**
 * The shape of a setting's value.
 *
 * - `text`: a string.
 * - `list`: a list of strings.
 * - `map`: `key=value` pairs.
 * - `sections`: a list of names. In a configuration file, each name may have its own settings.
 * - `entries`: a list of strings. In a configuration file, an item may be a map of settings instead.
 * - `documents`: JSON objects. The key may also be written in the singular.
 * - `switch`: a boolean.
 */
export type SettingKind = 'text' | 'list' | 'map' | 'sections' | 'entries' | 'documents' | 'switch'

/** A setting, which can be given as a flag, an environment variable or a key in a file. */
export interface Setting {
  /** The key in a configuration file. */
  readonly key: string
  readonly kind: SettingKind
  /** The placeholder for the value in `--help`. */
  readonly placeholder: string
  readonly help: string
  /** The flag name. Default: the key in kebab-case. */
  readonly flag?: string
  /** An alternative flag name, for compatibility with other tools. */
  readonly alias?: string
}

/** The node's own settings. Both `hearsay agent` and `optionsFromEnv()` use them. */
export const NODE_SETTINGS: readonly Setting[] = [
  {
    key: 'name',
    kind: 'text',
    placeholder: 'NAME',
    help: 'node name, unique in the cluster (default: HOSTNAME, or HOSTNAME-PORT)',
  },
  { key: 'bind', kind: 'text', placeholder: 'HOST:PORT', help: 'gossip address, UDP and TCP (default 127.0.0.1:7946)' },
  {
    key: 'advertise',
    kind: 'text',
    placeholder: 'HOST:PORT',
    help: 'address announced to other members (default: the bind address)',
  },
  {
    key: 'join',
    kind: 'list',
    placeholder: 'HOST:PORT',
    help: 'seed address, or srv:NAME, mdns:NAME, file:PATH, exec:COMMAND; repeatable',
  },
  { key: 'tags', flag: 'tag', kind: 'map', placeholder: 'KEY=VALUE', help: 'a tag of this member; repeatable' },
  {
    key: 'key',
    kind: 'list',
    placeholder: 'BASE64',
    help: 'encryption key of 16, 24 or 32 bytes; repeatable, the first encrypts (visible in the process list: prefer --key-file)',
  },
  { key: 'keyFile', kind: 'text', placeholder: 'FILE', help: 'file with one key per line, or a Serf JSON keyring' },
  {
    key: 'keyring',
    kind: 'text',
    placeholder: 'FILE',
    help: 'Serf JSON keyring in which key changes are saved; initialized from --key',
  },
  { key: 'strictKeyFile', kind: 'text', placeholder: 'FILE', help: 'this member’s private key; turns on strict mode' },
  { key: 'strictCertificateFile', kind: 'text', placeholder: 'FILE', help: 'this member’s certificate' },
  {
    key: 'strictOperators',
    flag: 'strict-operator',
    kind: 'list',
    placeholder: 'KEY',
    help: 'public key of an operator; repeatable',
  },
  { key: 'strictAllowFile', kind: 'text', placeholder: 'FILE', help: 'names and public keys of uncertified members' },
  {
    key: 'strictRevocations',
    kind: 'text',
    placeholder: 'FILE',
    help: 'file for revocations (default: in --data-dir)',
  },
  {
    key: 'witness',
    kind: 'text',
    placeholder: 'RECORD',
    help: 'record that votes as a witness: kubernetes, kubernetes:NAME, a postgres:// URL, etcd:URL,URL, or "off"',
  },
  { key: 'witnessFile', kind: 'text', placeholder: 'FILE', help: 'file with the value of --witness, for a password' },
  { key: 'region', kind: 'text', placeholder: 'REGION', help: 'region or data center of this member' },
  { key: 'zone', kind: 'text', placeholder: 'ZONE', help: 'availability zone or rack of this member' },
  { key: 'label', kind: 'text', placeholder: 'LABEL', help: 'cluster label; packets with another label are dropped' },
  { key: 'profile', kind: 'text', placeholder: 'NAME', help: 'timing profile: lan, wan or local (default lan)' },
  {
    key: 'dialect',
    kind: 'text',
    placeholder: 'NAME',
    help: 'protocol dialect: serf (default), alertmanager, or memberlist for membership only',
  },
  {
    key: 'transport',
    kind: 'text',
    placeholder: 'NAME',
    help: 'udp+tcp (default), tcp for networks without UDP (hearsay members only), or alertmanager-tls',
  },
  {
    key: 'tls',
    kind: 'map',
    placeholder: 'KEY=FILE',
    help: 'mutual TLS for TCP connections: cert, key and ca, each a PEM file; repeatable',
  },
  {
    key: 'pauseToleranceMs',
    kind: 'text',
    placeholder: 'DURATION',
    help: 'longest pause that a member survives; a silent one fails soon after (default 4s in the lan profile)',
  },
  { key: 'swim', kind: 'map', placeholder: 'KEY=VALUE', help: 'override a SWIM setting of the profile; repeatable' },
  { key: 'serf', kind: 'map', placeholder: 'KEY=VALUE', help: 'override a Serf setting; repeatable' },
  {
    key: 'accrual',
    kind: 'map',
    placeholder: 'KEY=VALUE',
    help: 'enable the phi accrual failure detector with this setting; repeatable',
  },
  {
    key: 'broadcasts',
    kind: 'switch',
    placeholder: '',
    help: 'enable pub/sub topics (default yes with the serf dialect)',
  },
  {
    key: 'partition',
    kind: 'map',
    placeholder: 'KEY=VALUE',
    help: 'enable partition detection; expected=N is the initial cluster size; repeatable',
  },
  {
    key: 'stormControl',
    kind: 'switch',
    placeholder: '',
    help: 'share this node fairly among senders under overload (default yes)',
  },
  {
    key: 'storm',
    kind: 'map',
    placeholder: 'KEY=VALUE',
    help: 'fixed limit per second on received traffic: memberRate, totalRate or packetRate; repeatable',
  },
  {
    key: 'reputation',
    kind: 'map',
    placeholder: 'KEY=VALUE',
    help: 'tune the quarantine of faulty members, or turn it off with enabled=no; repeatable',
  },
  {
    key: 'snapshot',
    kind: 'text',
    placeholder: 'FILE',
    help: 'Serf-compatible snapshot of members and event clocks, or "off" (default: in the data directory)',
  },
  { key: 'rejoin', kind: 'switch', placeholder: '', help: 'rejoin the snapshot’s cluster even after a graceful leave' },
  {
    key: 'maxDatagramBytes',
    kind: 'text',
    placeholder: 'BYTES',
    help: 'largest UDP payload to send, for networks with a small MTU (548 to 1400, default 1400)',
  },
  { key: 'admission', kind: 'switch', placeholder: '', help: 'defend against invented members (default yes)' },
  { key: 'compress', kind: 'switch', placeholder: '', help: 'compress outgoing messages (default yes)' },
  {
    key: 'insecureGossip',
    kind: 'switch',
    placeholder: '',
    help: 'allow unencrypted gossip on a non-loopback address',
  },
]
