import type { Journal } from './journal.ts'

/** One agent's view of a member. */
export interface View {
  readonly status: string
  readonly tags: Readonly<Record<string, string>>
}

/** A Serf or hearsay agent, for scenarios that treat both alike. */
export interface InteropAgent {
  readonly kind: 'serf' | 'hearsay'
  readonly name: string
  readonly address: string
  readonly journal: Journal
  /** Starts or restarts the agent and records its events. */
  start(join?: string): Promise<void>
  /** Kills the agent without a leave. */
  kill(): Promise<void>
  /** Asks the agent to leave. */
  leave(): Promise<void>
  /** Resolves when its process has exited. */
  ended(): Promise<void>
  signal(signal: NodeJS.Signals): void
  /** Returns the members it knows, including itself. */
  views(): Promise<ReadonlyMap<string, View>>
  setTags(tags: Readonly<Record<string, string>>): Promise<void>
  fire(event: string, payload: Uint8Array): Promise<void>
  /** Returns the counts of undecodable input, by reason. Serf only reports these in its log. */
  dropped(): Promise<Readonly<Record<string, number>>>
}
