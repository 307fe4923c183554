import { DEFAULT_DNS_ADDRESS, DEFAULT_HTTP_ADDRESS } from '../default-address.ts'

/**
 * The shape of a setting's value.
 *
 * - `text`: a string.
 * - `list`: a list of strings.
 * - `map`: `key=value` pairs.
 * - `sections`: names, each of which may have its own settings in a file.
 * - `entries`: strings, each of which may be a map of settings in a file.
 * - `documents`: JSON objects. In a directory, those of all files are combined, and the key may be singular.
 * - `switch`: a boolean.
 */
export type SettingKind = 'text' | 'list' | 'map' | 'sections' | 'entries' | 'documents' | 'switch'

/** An agent setting, which can be given as a flag, an environment variable or a key in a file. */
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

/**
 * All settings of `hearsay agent`. The flags, environment variables, file keys and `--help` are derived from this list.
 */
export const SETTINGS: readonly Setting[] = [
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
    key: 'http',
    kind: 'text',
    placeholder: 'HOST:PORT',
    help: `address of the HTTP API, or "off" (default ${DEFAULT_HTTP_ADDRESS})`,
  },
  { key: 'https', kind: 'text', placeholder: 'HOST:PORT', help: 'address of the HTTP API over TLS (default: none)' },
  {
    key: 'httpsTls',
    kind: 'map',
    placeholder: 'KEY=FILE',
    help: 'PEM files for --https: cert, key and, to require client certificates, clientCa; repeatable',
  },
  { key: 'ui', kind: 'switch', placeholder: '', help: 'serve the dashboard at /ui/ of the HTTP API (default yes)' },
  {
    key: 'tokenFile',
    kind: 'text',
    placeholder: 'FILE',
    help: 'file containing a token for clients of other users or hosts (default: only a generated token)',
  },
  {
    key: 'tokenDir',
    kind: 'text',
    placeholder: 'DIR',
    help: 'directory in which the generated token is saved for the CLI (default ~/.hearsay)',
  },
  { key: 'acl', kind: 'documents', placeholder: 'JSON', help: 'tokens and rules of the Consul-compatible API' },
  {
    key: 'aclOpenLoopback',
    kind: 'switch',
    placeholder: '',
    help: 'allow every request to the Consul-compatible API from loopback, as Consul does by default',
  },
  {
    key: 'rpc',
    kind: 'text',
    placeholder: 'HOST:PORT',
    help: 'address of the Serf RPC server (default "off"; Serf uses 127.0.0.1:7373)',
  },
  {
    key: 'rpcAuthFile',
    kind: 'text',
    placeholder: 'FILE',
    help: 'file containing the key that RPC clients must present (default: a token, or the same OS user on Linux)',
  },
  {
    key: 'monitor',
    kind: 'text',
    placeholder: 'HOST:PORT',
    help: 'separate, unauthenticated address for health checks and metrics (default: served on --http)',
  },
  {
    key: 'dns',
    kind: 'text',
    placeholder: 'HOST:PORT',
    help: `address of the DNS server, or "off" (default ${DEFAULT_DNS_ADDRESS} if --http has its default, otherwise off)`,
  },
  { key: 'dnsDomain', kind: 'text', placeholder: 'DOMAIN', help: 'domain of the DNS names (default consul)' },
  {
    key: 'dnsServiceTtl',
    kind: 'map',
    placeholder: 'NAME=DURATION',
    help: 'TTL of a service’s DNS records; NAME may end with *; repeatable (default 0s)',
  },
  { key: 'dnsNodeTtl', kind: 'text', placeholder: 'DURATION', help: 'TTL of a node’s DNS records (default 0s)' },
  { key: 'dnsNegativeTtl', kind: 'text', placeholder: 'DURATION', help: 'TTL of negative DNS answers (default 0s)' },
  { key: 'dnsOnlyPassing', kind: 'switch', placeholder: '', help: 'leave instances with a warning out of DNS answers' },
  {
    key: 'dnsRateLimit',
    kind: 'text',
    placeholder: 'COUNT',
    help: 'UDP queries per second from one /24 network; further ones must use TCP (default 1000)',
  },
  {
    key: 'metricsCompat',
    kind: 'list',
    placeholder: 'NAMES',
    help: 'memberlist_client: also export metrics under the names used by Mimir and Loki',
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
    key: 'datacenter',
    kind: 'text',
    placeholder: 'NAME',
    help: 'name of this cluster in service discovery (default dc1)',
  },
  {
    key: 'restartGraceMs',
    kind: 'text',
    placeholder: 'MS',
    help: 'how long this agent’s services stay listed while it restarts (default 15000)',
  },
  {
    key: 'wanBind',
    kind: 'text',
    placeholder: 'HOST:PORT',
    help: 'address in the WAN pool, which makes this agent a gateway (default port 8302)',
  },
  {
    key: 'wanAdvertise',
    kind: 'text',
    placeholder: 'HOST:PORT',
    help: 'address announced to other datacenters (default: the WAN bind address)',
  },
  {
    key: 'wanJoin',
    kind: 'list',
    placeholder: 'HOST:PORT',
    help: 'seed address in the WAN pool; repeatable',
  },
  {
    key: 'wanKey',
    kind: 'list',
    placeholder: 'BASE64',
    help: 'encryption key of the WAN pool; repeatable (prefer --wan-key-file)',
  },
  {
    key: 'wanKeyFile',
    kind: 'text',
    placeholder: 'FILE',
    help: 'file with the keys of the WAN pool, one per line',
  },
  {
    key: 'federationExpireAfterMs',
    kind: 'text',
    placeholder: 'MS',
    help: 'how long another datacenter’s services are used without contact (default 300000)',
  },
  {
    key: 'dnsFailover',
    kind: 'list',
    placeholder: 'N|NAME',
    help: 'datacenters for DNS to try if a service has no instance here: the N nearest, or by name',
  },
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
    key: 'stores',
    flag: 'store',
    kind: 'sections',
    placeholder: 'NAME',
    help: 'replicated store to open at startup; repeatable; per-store settings go in a file',
  },
  { key: 'dataDir', kind: 'text', placeholder: 'DIR', help: 'directory for persistent stores (default: in memory)' },
  {
    key: 'strongStore',
    kind: 'text',
    placeholder: 'STORE',
    help: 'store for locks and consistent reads: embedded:NODE (not highly available) or etcd:URL,URL (default: none)',
  },
  {
    key: 'etcd',
    kind: 'map',
    placeholder: 'KEY=VALUE',
    help: 'etcd setting: prefix, user, passwordFile, or the PEM files ca, cert and key; repeatable',
  },
  {
    key: 'snapshot',
    kind: 'text',
    placeholder: 'FILE',
    help: 'Serf-compatible snapshot of members and event clocks, or "off" (default: in the data directory)',
  },
  { key: 'rejoin', kind: 'switch', placeholder: '', help: 'rejoin the snapshot’s cluster even after a graceful leave' },
  {
    key: 'leaveTimeoutMs',
    kind: 'text',
    placeholder: 'MS',
    help: 'how long a graceful leave waits for peers to confirm data (default 10000)',
  },
  {
    key: 'handlers',
    flag: 'on',
    alias: 'event-handler',
    kind: 'entries',
    placeholder: 'EVENTS=COMMAND',
    help: 'run a program, without a shell, on member-join, member-failed, user:NAME, query:NAME…; repeatable',
  },
  {
    key: 'services',
    flag: 'service',
    kind: 'documents',
    placeholder: 'JSON',
    help: 'register a service and its checks, defined as in Consul; repeatable',
  },
  {
    key: 'checks',
    flag: 'check',
    kind: 'documents',
    placeholder: 'JSON',
    help: 'register a health check, defined as in Consul; repeatable',
  },
  {
    key: 'scriptChecks',
    kind: 'text',
    placeholder: 'WHICH',
    help: 'checks that may run programs: off (default), local for those in the configuration, or all',
  },
  {
    key: 'checkUpdateIntervalMs',
    kind: 'text',
    placeholder: 'MS',
    help: 'how often the output of a check is published while its status is unchanged (default 5m)',
  },
  { key: 'nodeMeta', kind: 'map', placeholder: 'KEY=VALUE', help: 'metadata of this node in the catalog; repeatable' },
  {
    key: 'kubernetes',
    kind: 'map',
    placeholder: 'KEY=VALUE',
    help: 'share services with Kubernetes: export=true, import=true, kubeconfig, namespace, expireAfterMs; repeatable',
  },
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
  { key: 'insecureHttp', kind: 'switch', placeholder: '', help: 'serve the HTTP API without authentication' },
  { key: 'insecureRpc', kind: 'switch', placeholder: '', help: 'serve Serf RPC without authentication' },
  { key: 'logLevel', kind: 'text', placeholder: 'LEVEL', help: 'debug, info, warn or error (default info)' },
  { key: 'logFormat', kind: 'text', placeholder: 'FORMAT', help: 'text or json (default text)' },
]

/**
 * Returns a setting's flag name, without the leading dashes.
 *
 * @example
 * SETTINGS.map(flagName) // ['name', 'bind', 'advertise', …]
 */
export function flagName({ key, flag }: Setting): string {
  return flag ?? key.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
}

/**
 * Returns the name of a setting's environment variable.
 *
 * @example
 * SETTINGS.map(variableName) // ['HEARSAY_NAME', 'HEARSAY_BIND', …]
 */
export function variableName({ key }: Setting): string {
  return `HEARSAY_${key.replaceAll(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase()}`
}

/** The environment variable that names the configuration file. */
export const CONFIG_VARIABLE = 'HEARSAY_CONFIG'
