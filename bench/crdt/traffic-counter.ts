/** Counts the messages and bytes that two replicas exchange. */
export class TrafficCounter {
  #messages = 0
  #bytesSent = 0
  #bytesReceived = 0

  /** Records one message, of one or more parts, from the local to the remote replica. */
  toRemote(...parts: readonly Uint8Array[]): void {
    this.#messages++
    this.#bytesSent += sizeOf(parts)
  }

  /** Records one message from the remote to the local replica. */
  toLocal(...parts: readonly Uint8Array[]): void {
    this.#messages++
    this.#bytesReceived += sizeOf(parts)
  }

  get bytesSent(): number {
    return this.#bytesSent
  }

  get bytesReceived(): number {
    return this.#bytesReceived
  }

  /** A round trip is two messages. A final message without a response counts as half. */
  get roundTrips(): number {
    return this.#messages / 2
  }
}

function sizeOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((bytes, part) => bytes + part.length, 0)
}
