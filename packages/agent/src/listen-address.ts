import { HearsayError } from 'hearsay'
import { type HostPort, isLoopback, parseAddress, parseIp } from 'hearsay-common'
import { DEFAULT_PORTS, type ListenSetting } from './default-address.ts'

/**
 * Parses and validates a listen address.
 * @throws {HearsayError} `ERR_BAD_ADDRESS` for an invalid address; `ERR_INSECURE_BIND` for a non-loopback address,
 *   unless `isRemoteAllowed` is true.
 */
export function checkListenAddress(setting: ListenSetting, address: string, isRemoteAllowed: boolean): HostPort {
  const { host, port } = parseAddress(address, DEFAULT_PORTS[setting])
  const ip = parseIp(host === 'localhost' ? '127.0.0.1' : host)
  if (ip === undefined) throw new HearsayError('ERR_BAD_ADDRESS', `${setting} "${host}" is not a numeric IP address`)
  if (isLoopback(ip) || isRemoteAllowed) return { host, port }
  const options = setting === 'rpc' ? '"rpcAuthFile" or "insecureRpc"' : '"tokenFile" or "insecureHttp", or use "https"'
  throw new HearsayError(
    'ERR_INSECURE_BIND',
    `${setting.toUpperCase()} on ${host} is reachable from other hosts and is not encrypted: bind it to a loopback address, or set ${options}`,
  )
}

/** Converts a `listen()` error into an error that says how to fix the problem. */
export function listenError(setting: ListenSetting, address: string, cause: unknown): Error {
  const code = (cause as NodeJS.ErrnoException).code
  if (code === 'EADDRINUSE') {
    const advice = `stop the process that uses it, or choose another --${setting} (port 0 picks a free port)`
    return new HearsayError('ERR_PORT_IN_USE', `${setting} ${address} is in use: ${advice}`, { cause })
  }
  if (code === 'EADDRNOTAVAIL') {
    return new HearsayError('ERR_BAD_ADDRESS', `${setting} ${address} is not an address of this machine`, { cause })
  }
  if (code === 'EACCES') {
    const advice = `ports below 1024 need privileges; choose another --${setting}`
    return new HearsayError('ERR_BAD_ADDRESS', `${setting} ${address}: permission denied; ${advice}`, { cause })
  }
  return cause as Error
}
