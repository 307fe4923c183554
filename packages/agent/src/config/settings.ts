import { NODE_SETTINGS, type Setting } from 'hearsay-common/settings'
import { DEFAULT_DNS_ADDRESS, DEFAULT_HTTP_ADDRESS } from '../default-address.ts'

/**
 * All settings of `hearsay agent`. The flags, environment variables, file keys and `--help` are derived from this list.
 */
export const SETTINGS: readonly Setting[] = [
  ...NODE_SETTINGS,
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
    key: 'recursors',
    kind: 'list',
    placeholder: 'IP[:PORT]',
    help: 'name server that resolves the host names of services and nodes in DNS answers; repeatable',
  },
  {
    key: 'metricsCompat',
    kind: 'list',
    placeholder: 'NAMES',
    help: 'memberlist_client: also export metrics under the names used by Mimir and Loki',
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
    key: 'kvIgnoreConsistent',
    kind: 'switch',
    placeholder: '',
    help: 'without a strong store, answer KV reads with ?consistent from a copy that may be stale',
  },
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
    key: 'checkTls',
    kind: 'map',
    placeholder: 'KEY=FILE',
    help: 'PEM files of the client certificate that checks present: cert and key; repeatable',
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

/** The environment variable that names the configuration file. */
export const CONFIG_VARIABLE = 'HEARSAY_CONFIG'
