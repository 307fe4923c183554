import { type HostPort, parseAddress, splitList } from 'hearsay-common'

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
 * Parses lines of addresses, ignoring blank lines and `#` comments. Spaces separate addresses only if each has a dot or
 * a colon, so that the words of an error message are not taken for hosts.
 * @throws {HearsayError} `ERR_BAD_ADDRESS`, quoting the invalid line.
 */
export function parseAddressLines(text: string, defaultPort: number): readonly HostPort[] {
  return splitList(text.replaceAll(/#.*/g, ''), /[\r\n,]/)
    .flatMap((part) => (splitList(part).every((word) => /[.:]/.test(word)) ? splitList(part) : part))
    .map((address) => parseAddress(address, defaultPort))
}
