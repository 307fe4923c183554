import { HearsayError, type SwimOptions } from 'hearsay'
import { formatValue, integerInRange, list, object } from 'hearsay-common'
import { accrualOptions, checkSchedule, type Fault, type NetworkOptions, swimOptions } from 'hearsay/unstable'
import { planNode } from 'hearsay/unstable/node'
import { createSimulation } from '../../layers/layer-cluster.ts'
import type { SharedNodeOptions } from '../cluster/node-cluster.ts'
import { checkActions } from './action.ts'
import { checkProperties, DEFAULT_PROPERTIES } from './property.ts'
import { rejectUnknownFields } from './reject-unknown-fields.ts'
import type { Scenario, ScenarioEvent } from './scenario.ts'

/**
 * The maximum cluster size for each `stack`. The `node` stack has a lower limit, because every node then holds a full
 * member table.
 */
const MAX_NODES = { node: 5000, swim: 100_000 }
const MAX_DURATION_MS = 86_400_000
const NETWORK_KEYS = [
  'latency',
  'jitterMs',
  'loss',
  'corruption',
  'duplication',
  'reordering',
  'bandwidth',
  'streamTimeoutMs',
  'receiveBuffer',
]
/** All fields of a scenario. */
export const SCENARIO_KEYS: readonly (keyof Scenario)[] = [
  'seed',
  'stack',
  'nodes',
  'durationMs',
  'options',
  'swim',
  'accrual',
  'network',
  'faults',
  'events',
  'actions',
  'properties',
]
/**
 * The node options that a scenario may not set. The scenario runner sets the names and seeds itself, and a scenario
 * file cannot contain code.
 */
const RESERVED_OPTIONS = ['name', 'join', 'plugins', 'signal', 'logger']
const EVENT_KEYS: readonly (keyof ScenarioEvent)[] = ['at', 'node']

/**
 * Validates a scenario and applies its defaults.
 *
 * @throws RangeError or `ERR_BAD_OPTION`. A RangeError's message starts with the field's path. See {@link
 *   isValidationError}.
 */
export function checkScenario(value: unknown): Scenario {
  const input = object(value ?? {}, 'scenario')
  rejectUnknownFields(input, SCENARIO_KEYS)
  const stack = checkStack(input['stack'] ?? 'node')
  const nodes = checkNodes(input['nodes'] ?? 10, stack)
  const durationMs = integerInRange(input['durationMs'] ?? 60_000, 1, MAX_DURATION_MS, 'durationMs')
  const scenario: Scenario = {
    seed: integerInRange(input['seed'] ?? 1, 0, Number.MAX_SAFE_INTEGER, 'seed'),
    stack,
    nodes,
    durationMs,
    ...checkNodeOptions(input),
    network: object(input['network'] ?? {}, 'network'),
    faults: checkFaults(input['faults'] ?? [], nodes),
    events: checkEvents(input['events'] ?? [], nodes, durationMs),
    actions: checkActions(input['actions'] ?? [], nodes, durationMs),
    properties: checkProperties(input['properties'] ?? DEFAULT_PROPERTIES, durationMs),
  }
  assertNetwork(scenario.network)
  if (stack === 'swim') assertSwimOnly(scenario)
  else assertSupported(scenario)
  return scenario
}

/** Returns whether an error comes from validating a scenario. */
export function isValidationError(error: unknown): error is Error {
  return error instanceof RangeError || (error instanceof HearsayError && error.code === 'ERR_BAD_OPTION')
}

function checkStack(value: unknown): Scenario['stack'] {
  if (value === 'node' || value === 'swim') return value
  throw new RangeError(`stack: ${formatValue(value)} is not a valid stack; use node or swim`)
}

function checkNodes(value: unknown, stack: Scenario['stack']): number {
  const max = MAX_NODES[stack]
  if (stack === 'swim' || !(typeof value === 'number' && value > max)) return integerInRange(value, 2, max, 'nodes')
  const other = `"stack: swim" supports up to ${MAX_NODES.swim}`
  throw new RangeError(`nodes: ${value} is not an integer from 2 to ${max}; ${other}`)
}

function assertSwimOnly({ events, actions, options, accrual }: Scenario): void {
  const counts = { events: events.length, actions: actions.length, options: Object.keys(options).length }
  const field = Object.entries(counts).find(([, count]) => count > 0)?.[0] ?? (accrual && 'accrual')
  if (field !== undefined) throw new RangeError(`${field}: requires "stack: node"; these nodes run only SWIM`)
}

/** Rejects events and actions that the node options do not support. */
function assertSupported({
  options: { dialect = 'serf', broadcasts = dialect === 'serf' },
  events,
  actions,
}: Scenario): void {
  if (events.length > 0 && dialect !== 'serf') throw new RangeError('events: requires the serf dialect')
  const publish = actions.findIndex(({ kind }) => kind === 'publish')
  if (publish !== -1 && broadcasts === false) throw new RangeError(`actions[${publish}]: requires broadcasts: true`)
}

/** Validates the network options by creating an empty simulation with them. */
function assertNetwork(network: NetworkOptions): void {
  rejectUnknownFields(network, NETWORK_KEYS, 'network')
  createSimulation({ seed: 1, nodes: 0, network })
}

/**
 * Validates a scenario's node options. The top-level fields `swim` and `accrual` are shorthand for the node options of
 * the same names.
 */
function checkNodeOptions(input: Readonly<Record<string, unknown>>): Pick<Scenario, 'options' | 'swim' | 'accrual'> {
  const all = object(input['options'] ?? {}, 'options')
  const reserved = RESERVED_OPTIONS.find((key) => key in all)
  if (reserved !== undefined) throw new RangeError(`options.${reserved}: cannot be set in a scenario; remove it`)
  const twice = ['swim', 'accrual'].find((key) => key in all && key in input)
  if (twice !== undefined) throw new RangeError(`options.${twice}: is also set at the top level; remove one of them`)
  const { swim = input['swim'] ?? {}, accrual = input['accrual'], ...rest } = all
  const options: SharedNodeOptions = rest
  try {
    planNode(options, 'n0')
  } catch (error) {
    throw error instanceof HearsayError ? new RangeError(`options: ${error.message}`) : error
  }
  const overrides: Partial<SwimOptions> = object(swim, 'swim')
  swimOptions(options.profile, overrides)
  return {
    options,
    swim: overrides,
    ...(accrual !== undefined && { accrual: accrualOptions(object(accrual, 'accrual')) }),
  }
}

/** Validates a scenario's faults. A fault on a nonexistent node is rejected, because it would have no effect. */
function checkFaults(value: unknown, nodes: number): readonly Fault[] {
  const faults = checkSchedule(value, 'faults')
  for (const [i, fault] of faults.entries()) {
    for (const [key, input] of Object.entries(fault)) {
      if (!Array.isArray(input)) continue
      const unknownNode = (input as number[]).flat().find((node) => node >= nodes)
      if (unknownNode === undefined) continue
      throw new RangeError(
        `faults[${i}].${key}: there is no node ${String(unknownNode)}; the nodes are 0 to ${nodes - 1}`,
      )
    }
  }
  return faults
}

/** Validates a scenario's events. An event after the end of the run is rejected, because it would never fire. */
function checkEvents(value: unknown, nodes: number, durationMs: number): ScenarioEvent[] {
  return list(value, 'events').map((entry, i) => {
    const input = object(entry, `events[${i}]`)
    rejectUnknownFields(input, EVENT_KEYS, `events[${i}]`)
    const { at, node } = input
    return {
      at: integerInRange(at, 0, durationMs, `events[${i}].at`),
      node: integerInRange(node, 0, nodes - 1, `events[${i}].node`),
    }
  })
}
