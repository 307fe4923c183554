/**
 * Default ports, by setting. `http`, `https` and `dns` use Consul's ports, so that Consul clients can find the agent.
 * `rpc` uses Serf's port.
 */
export const DEFAULT_PORTS = { http: 8500, https: 8501, dns: 8600, monitor: 8590, rpc: 7373 } as const

/** A setting that holds a listen address. */
export type ListenSetting = keyof typeof DEFAULT_PORTS

/** The default address of the HTTP API. */
export const DEFAULT_HTTP_ADDRESS: string = `127.0.0.1:${DEFAULT_PORTS.http}`

/** The default address of the DNS server. */
export const DEFAULT_DNS_ADDRESS: string = `127.0.0.1:${DEFAULT_PORTS.dns}`
