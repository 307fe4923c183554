import type { HostPort } from '../address.ts'

/** Somewhere that says where members are. It is asked again whenever the node looks at its seeds. */
export interface SeedSource {
  /** As it was written among the seeds. */
  readonly text: string
  /** @throws HearsayError ERR_DISCOVERY that says what failed, and what to do */
  find(): Promise<readonly HostPort[]>
  /** Lets others find this node there too, until the source is closed. */
  announce?(self: HostPort): void
  close?(): void
}

/** A member to join, or somewhere to look for members. */
export type Seed = HostPort | SeedSource
