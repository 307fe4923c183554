import { type HostPort, parseAddress } from 'hearsay-common'

/** A discovery mechanism that returns member addresses. It is queried again each time the node checks its seeds. */
export interface SeedSource {
  /** The seed source, as it is written in the `join` option. */
  readonly text: string
  /**
   * Loads the optional package that the source needs, so that `createNode` can fail early.
   * @throws {HearsayError} `ERR_MISSING_DEPENDENCY`
   */
  load?(): Promise<unknown>
  /** @throws {HearsayError} `ERR_DISCOVERY` with the cause and a remedy. */
  find(): Promise<readonly HostPort[]>
  /** Advertises this node, so that other nodes can discover it. Advertising stops when the source is closed. */
  announce?(self: HostPort): void
  close?(): void
}

/**
 * Parses one address per line, ignoring blank lines and `#` comments.
 * @throws {HearsayError} `ERR_BAD_ADDRESS`, quoting the invalid line.
 */
export function parseAddressLines(text: string, defaultPort: number): readonly HostPort[] {
  const lines = text.split('\n').map((line) => line.replace(/#.*/, '').trim())
  return lines.filter((line) => line !== '').map((line) => parseAddress(line, defaultPort))
}
