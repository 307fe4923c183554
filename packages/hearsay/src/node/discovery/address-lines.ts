import { type HostPort, parseAddress } from '../address.ts'

/**
 * Addresses, one a line; empty lines and what follows a # do not count.
 * @throws HearsayError ERR_BAD_ADDRESS naming the line
 */
export function addressLines(text: string, defaultPort: number): readonly HostPort[] {
  const lines = text.split('\n').map((line) => line.replace(/#.*/, '').trim())
  return lines.filter((line) => line !== '').map((line) => parseAddress(line, defaultPort))
}
