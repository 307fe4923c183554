import { type Action, checkRun, type Frame, type Run, type RunInput } from 'hearsay-lab/internal'

/** A stop on the guided tour: a short simulation, and one change for the user to try. */
export interface Stop {
  /** The last segment of the stop's address. */
  readonly id: string
  readonly title: string
  readonly text: string
  /** The name of the case study that this tour stop demonstrates on a small scale. */
  readonly study?: string
  readonly setup: RunInput & { readonly durationMs: number }
  /** Tells the user which action to try. */
  readonly task: string
  readonly button: string
  /** The change that the user tries. Its settings and actions are added to those of `setup`. */
  readonly change: Partial<Pick<Run, 'nodes' | 'settings' | 'actions'>>
  /**
   * Functions that describe a run's results from the run's last frame. They must also handle runs that the user has
   * edited.
   */
  readonly observers: readonly ((frame: Frame, run: Run) => string)[]
}

/** Returns two runs for a tour stop: one without the stop's change, and one with it. */
export function runsOf({ setup, change }: Stop): { readonly before: Run; readonly after: Run } {
  const settings = { ...setup.settings, ...change.settings }
  const actions = [...(setup.actions ?? []), ...(change.actions ?? [])]
  return { before: checkRun(setup), after: checkRun({ ...setup, ...change, settings, actions }) }
}

/** Describes the result of a run, based on the run's last frame. */
export function resultOf({ observers }: Stop, frame: Frame, run: Run): string {
  return observers.map((observe) => observe(frame, run)).join(' ')
}

/** Returns the nodes from `first` to `last`. */
export function range(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, i) => first + i)
}

/** Returns an action that makes the first node publish a message. */
export const publish = (at: number): Action => ({ at, kind: 'publish', node: 0 })
/** Returns an action in which the first node writes a key. */
export const write = (at: number): Action => ({ at, kind: 'write', node: 0 })
/** Returns an action that cuts the power of the given nodes. */
export const crash = (at: number, ...nodes: number[]): Action => ({ at, kind: 'crash', nodes })
/** Returns an action that cuts each group off from all other nodes. */
export const partition = (at: number, ...groups: number[][]): Action => ({ at, kind: 'partition', groups })
/** Returns an action that ends the partition. */
export const heal = (at: number): Action => ({ at, kind: 'heal' })

/** Returns the setup for a tour stop that runs the rumor protocol. The rounds are short enough to watch. */
export function rumor(rounds: number, settings: Run['settings'], rest: Partial<RunInput> = {}): Stop['setup'] {
  return {
    protocol: 'rumor',
    settings: { roundMs: 600, ...settings },
    actions: [publish(0)],
    ...rest,
    durationMs: 600 * (rounds + 1),
  }
}
