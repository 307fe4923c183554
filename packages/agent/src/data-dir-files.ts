import type { NodeContact } from 'hearsay/unstable/admin'

/** The paths in an agent's data directory through which a command finds the agent. `contact` counts only while `lock` is held. */
export const AGENT_FILES = { lock: '.lock', contact: '.lock/address' } as const

/** The contents of the file `contact`. */
export interface AgentContact extends NodeContact {
  /** The address of the HTTP API, unless that is off. */
  readonly http?: string | undefined
}
