import type { HostPort } from '../base/address.ts'
import { HearsayError, isError } from '../base/errors.ts'

/** Returns the code of a system error, such as `EADDRINUSE`. */
export function errorCode(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException | undefined)?.code
}

/** Converts a failure to bind a socket into an actionable error. */
export function bindError(error: unknown, bind: HostPort): Error {
  const address = `${bind.host}:${bind.port}`
  const code = errorCode(error)
  if (code === 'EADDRINUSE') {
    const advice = 'stop the process that listens there, or bind to another port (0 picks a free one)'
    return new HearsayError('ERR_PORT_IN_USE', `${address} is in use: ${advice}`, { cause: error })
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
