// The settings of Consul and Serf. Those that mean the same in hearsay are translated, and the others are named.
import { parseBoolean } from 'hearsay-common'
import { ConfigError } from 'hearsay-common/settings'
import { type ConfigNode, mapOf, textOf } from './config-node.ts'

/** A top-level key and its value. */
export type ConfigEntry = readonly [key: string, node: ConfigNode]

const RENAMED: ReadonlyMap<string, string> = new Map([
  ['node_name', 'name'],
  ['node_meta', 'nodeMeta'],
  ['domain', 'dnsDomain'],
  ['check_update_interval', 'checkUpdateIntervalMs'],
  ['dns_config.node_ttl', 'dnsNodeTtl'],
  ['dns_config.service_ttl', 'dnsServiceTtl'],
  ['dns_config.only_passing', 'dnsOnlyPassing'],
  ['ui_config.enabled', 'ui'],
])
const LOG_LEVELS: ReadonlyMap<string, string> = new Map([
  ['trace', 'debug'],
  ['err', 'error'],
])

/** What to do instead. An address, a key or a directory is not translated, because Consul may still be using it. */
const ADVICE: readonly [RegExp, string][] = [
  [/^data_dir$/, 'set dataDir to a directory of hearsay’s own'],
  [/^(?:bind_addr|serf_lan|interface)$/, 'set bind'],
  [/^advertise_addr(?:_ipv[46])?$/, 'set advertise'],
  [/^(?:serf_wan|advertise_addr_wan\w*|(?:retry|start)_join_wan)$/, 'set wanBind, wanAdvertise or wanJoin'],
  [/^(?:retry|start)_join$/, 'set join to the addresses of hearsay’s agents'],
  [/^(?:client_addr|addresses|ports)$/, 'set bind, http, https and dns, each to HOST:PORT'],
  [/^(?:encrypt|encrypt_key)$/, 'put the key in a file, and set keyFile'],
  [/^keyring_file$/, 'set keyring'],
  [/^snapshot_path$/, 'set snapshot'],
  [/^rejoin_after_leave$/, 'set rejoin'],
  [/^rpc_(?:addr|auth)$/, 'set rpc and rpcAuthFile'],
  [/^event_handlers$/, 'set handlers, which run without a shell'],
  [/^(?:role|tags_file)$/, 'set tags'],
  [/^gossip_[lw]an$/, 'set profile or swim'],
  [/^watches$/, 'run "hearsay watch" for each'],
  [/^(?:acl[._].+|enable_acl_replication)$/, 'write hearsay’s own tokens and rules in acl'],
  [/^enable_agent_tls_for_checks$/, 'set checkTls'],
  [
    /^(?:tls[._].+|verify_\w+|(?:ca|cert|key)_file|ca_path|server_name|auto_encrypt)$/,
    'set https and httpsTls, or tls',
  ],
  [/^(?:server|bootstrap\w*|raft_\w+|autopilot|performance|non_voting_server|read_replica)$/, 'there are no servers'],
  [/^(?:connect|config_entries|enable_central_service_config|peering|xds)$/, 'there is no service mesh'],
  [/^(?:log_file|log_rotate_\w+|enable_syslog|syslog_facility)$/, 'the agent logs to standard error'],
  [/^telemetry$/, 'scrape the agent’s Prometheus metrics'],
  [/^(?:dns_config|ui_config|http_config|auto_config|unix_sockets|limits|cache|audit|reporting|cloud|locality)\b/, ''],
  [/^(?:disable|enable|retry|reconnect|encrypt_verify|primary|ui|discovery|discard|session|license)_\w+$/, ''],
  [/^(?:node_id|pid_file|alt_domain|protocol|segments?|translate_wan_addrs|experiments|discover)$/, ''],
  [/^(?:leave_on_terminate|skip_leave_on_interrupt|check_output_max_size|auto_reload_config|\w+_query_time)$/, ''],
]

/** The keys by which Consul's `acl` and `tls` differ from hearsay's settings of the same names. */
const SHARED_NAMES: ReadonlyMap<string, RegExp> = new Map([
  ['acl', /^(?:enabled|(?:default|down)_policy|enable_\w+|\w+_ttl)$/],
  ['tls', /^(?:defaults|https|grpc|internal_rpc)$/],
])

/** Replaces Consul's and Serf's settings with hearsay's. @throws {ConfigError} Names every setting that hearsay lacks. */
export function translateSettings(entries: readonly ConfigEntry[]): ConfigEntry[] {
  const translated: ConfigEntry[] = []
  const missing: string[] = []
  const scripts = { enable_script_checks: false, enable_local_script_checks: false }
  let firstOrigin: string | undefined
  for (const [key, node] of entries.flatMap(flatten)) {
    const { origin } = node
    const renamed = RENAMED.get(key)
    const advice = ADVICE.find(([pattern]) => pattern.test(key))?.[1]
    if (renamed !== undefined) translated.push([renamed, node])
    else if (key === 'log_level')
      translated.push(['logLevel', { value: LOG_LEVELS.get(textOf(node)?.toLowerCase() ?? '') ?? node.value, origin }])
    else if (key === 'log_json') translated.push(['logFormat', { value: isOn(key, node) ? 'json' : 'text', origin }])
    else if (key === 'enable_script_checks' || key === 'enable_local_script_checks') {
      scripts[key] = isOn(key, node)
      const value = scripts.enable_script_checks ? 'all' : scripts.enable_local_script_checks ? 'local' : 'off'
      translated.push(['scriptChecks', { value, origin }])
    } else if (advice === undefined) translated.push([key, node])
    else {
      firstOrigin ??= origin
      missing.push(`"${key}"${origin === firstOrigin ? '' : ` at ${origin}`}${advice && ` (${advice})`}`)
    }
  }
  if (firstOrigin === undefined) return translated
  const [subject, them] = missing.length === 1 ? ['is a setting', 'it'] : ['are settings', 'them']
  const advice = `remove ${them}, and see the guide "Migrate from Consul"`
  throw new ConfigError(firstOrigin, `${missing.join(', ')} ${subject} of Consul or Serf that hearsay lacks: ${advice}`)
}

/** Turns the keys of Consul's sections into dotted keys. */
function flatten(entry: ConfigEntry): ConfigEntry[] {
  const [key, node] = entry
  const inner = [...(mapOf(node) ?? [])]
  const isConsul = /^(?:dns|ui)_config$/.test(key) || inner.some(([name]) => SHARED_NAMES.get(key)?.test(name) === true)
  return isConsul && mapOf(node) ? inner.map(([name, value]) => [`${key}.${name}`, value]) : [entry]
}

function isOn(key: string, node: ConfigNode): boolean {
  const value = parseBoolean(textOf(node) ?? '')
  if (value === undefined) throw new ConfigError(node.origin, `${key} must be true or false`)
  return value
}
