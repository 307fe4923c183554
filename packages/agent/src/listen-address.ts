import { isLoopback, parseIp } from '../../hearsay/src/base/ip.ts'
import { type HostPort, parseAddress } from '../../hearsay/src/node/address.ts'
import { HearsayError } from '../../hearsay/src/node/errors.ts'
import { DEFAULT_PORTS, type ListenSetting } from './default-address.ts'

/**
 * Where to listen.
 * @throws HearsayError ERR_BAD_ADDRESS; ERR_INSECURE_BIND beyond loopback if that is not allowed
 */
export function checkListenAddress(setting: ListenSetting, address: string, isInsecureAllowed: boolean): HostPort {
  const { host, port } = parseAddress(address, DEFAULT_PORTS[setting])
  const ip = parseIp(host === 'localhost' ? '127.0.0.1' : host)
  if (ip === undefined) throw new HearsayError('ERR_BAD_ADDRESS', `${setting} "${host}" is not a numeric IP address`)
  if (isLoopback(ip) || isInsecureAllowed) return { host, port }
  const advice = 'bind it to loopback, or say insecure'
  throw new HearsayError(
    'ERR_INSECURE_BIND',
    `${setting.toUpperCase()} on ${host} would let anyone who reaches it steer this agent: ${advice}`,
  )
}

/** Why it cannot listen there, in words that say what to do. */
export function listenError(setting: ListenSetting, address: string, cause: unknown): Error {
  const code = (cause as NodeJS.ErrnoException).code
  if (code === 'EADDRINUSE') {
    const advice = `stop what listens there, or give another --${setting} (port 0 takes a free one)`
    return new HearsayError('ERR_PORT_IN_USE', `${setting} ${address} is in use: ${advice}`, { cause })
  }
  if (code === 'EADDRNOTAVAIL') {
    return new HearsayError('ERR_BAD_ADDRESS', `${setting} ${address} is not an address of this machine`, { cause })
  }
  if (code === 'EACCES') {
    const advice = `ports below 1024 need privileges; give another --${setting}`
    return new HearsayError('ERR_BAD_ADDRESS', `${setting} ${address} is not allowed: ${advice}`, { cause })
  }
  return cause as Error
}
