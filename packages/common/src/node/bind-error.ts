import type { HostPort } from '../address.ts'
import { HearsayError } from '../error-classes.ts'
import { isError } from '../errors.ts'

/** Returns the code of a system error, such as `EADDRINUSE`. */
export function errorCode(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException | undefined)?.code
}

/** Converts a failure to bind a socket into an actionable error. */
export function bindError(error: unknown, bind: HostPort, portCount = 1): Error {
  const address = `${bind.host}:${bind.port}`
  const code = errorCode(error)
  if (code === 'EADDRINUSE') {
    const problem = portCount === 1 ? `${address} is in use` : `all ${portCount} ports from ${address} on are in use`
    const advice = 'stop the process that listens there, bind to another port (0 picks a free one), or raise portCount'
    return new HearsayError('ERR_PORT_IN_USE', `${problem}: ${advice}`, { cause: error })
  }
  if (code === 'EADDRNOTAVAIL' || code === 'EINVAL' || code === 'ENOTFOUND') {
    return new HearsayError('ERR_BAD_ADDRESS', `${address} is not an address of this machine`, { cause: error })
  }
  if (code === 'EACCES') {
    const advice = 'ports below 1024 need privileges; bind to another port'
    return new HearsayError('ERR_BAD_ADDRESS', `cannot bind to ${address}: ${advice}`, { cause: error })
  }
  return isError(error) ? error : new Error(String(error))
}
