import { type HostPort, parseAddress } from 'hearsay-common'

/**
 * Parses one address per line, ignoring blank lines and `#` comments.
 * @throws {HearsayError} `ERR_BAD_ADDRESS`, quoting the invalid line.
 */
export function parseAddressLines(text: string, defaultPort: number): readonly HostPort[] {
  const lines = text.split('\n').map((line) => line.replace(/#.*/, '').trim())
  return lines.filter((line) => line !== '').map((line) => parseAddress(line, defaultPort))
}
