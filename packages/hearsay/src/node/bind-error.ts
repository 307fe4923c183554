import type { HostPort } from './address.ts'
import { HearsayError } from './errors.ts'

/** The system's name of an error, such as "EADDRINUSE". */
export function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException | undefined)?.code
}

/** Why sockets could not be bound, and what to do about it. */
export function bindError(error: unknown, bind: HostPort): Error {
  const where = `${bind.host}:${bind.port}`
  const code = codeOf(error)
  if (code === 'EADDRINUSE') {
    const advice = 'stop what listens there, or bind another port (0 takes a free one)'
    return new HearsayError('ERR_PORT_IN_USE', `${where} is in use: ${advice}`, { cause: error })
  }
  if (code === 'EADDRNOTAVAIL' || code === 'EINVAL' || code === 'ENOTFOUND') {
    return new HearsayError('ERR_BAD_ADDRESS', `${where} is not an address of this machine`, { cause: error })
  }
  if (code === 'EACCES') {
    const advice = 'ports below 1024 need privileges; bind another port'
    return new HearsayError('ERR_BAD_ADDRESS', `${where} is not allowed: ${advice}`, { cause: error })
  }
  return error instanceof Error ? error : new Error(String(error))
}
