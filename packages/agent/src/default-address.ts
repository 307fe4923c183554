/** Ports by setting. That of `http` is the one of Consul's agents, whose clients the agent is to serve; that of `rpc` is Serf's. */
export const DEFAULT_PORTS = { http: 8500, monitor: 8590, rpc: 7373 } as const

/** A setting that says where the agent answers. */
export type ListenSetting = keyof typeof DEFAULT_PORTS

/** Where an agent answers over HTTP unless told otherwise. */
export const DEFAULT_HTTP_ADDRESS: string = `127.0.0.1:${DEFAULT_PORTS.http}`
