import type { AccrualOptions, SwimOptions } from 'hearsay'
import { formatValue, integerInRange, list, object } from 'hearsay/internal'
import { OptionError } from 'hearsay/internal/base'
import { accrualOptions, swimOptions } from 'hearsay/protocols'
import { checkSchedule, type Fault, type NetworkOptions, Simulation } from 'hearsay/sim'
import { checkProperties, DEFAULT_PROPERTIES } from './property.ts'
import { rejectUnknownFields } from './reject-unknown-fields.ts'
import type { Scenario, ScenarioEvent } from './scenario.ts'

/** With the Serf stack, every member holds its own full member table. */
const MAX_NODES = { serf: 5000, swim: 100_000 }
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
  'swim',
  'accrual',
  'network',
  'faults',
  'events',
  'properties',
]
const EVENT_KEYS: readonly (keyof ScenarioEvent)[] = ['at', 'node']

/**
 * Validates a scenario and applies its defaults.
 *
 * @throws RangeError whose message starts with the field's path, or OptionError. See {@link isValidationError}.
 */
export function checkScenario(value: unknown): Scenario {
  const input = object(value ?? {}, 'scenario')
  rejectUnknownFields(input, SCENARIO_KEYS)
  const stack = checkStack(input['stack'] ?? 'serf')
  const nodes = checkNodes(input['nodes'] ?? 10, stack)
  const durationMs = integerInRange(input['durationMs'] ?? 60_000, 1, MAX_DURATION_MS, 'durationMs')
  const scenario: Scenario = {
    seed: integerInRange(input['seed'] ?? 1, 0, Number.MAX_SAFE_INTEGER, 'seed'),
    stack,
    nodes,
    durationMs,
    swim: checkSwim(input['swim']),
    ...(input['accrual'] !== undefined && { accrual: checkAccrual(input['accrual']) }),
    network: object(input['network'] ?? {}, 'network'),
    faults: checkFaults(input['faults'] ?? [], nodes),
    events: checkEvents(input['events'] ?? [], nodes, durationMs),
    properties: checkProperties(input['properties'] ?? DEFAULT_PROPERTIES, durationMs),
  }
  assertNetwork(scenario.network)
  if (stack === 'swim') assertSwimOnly(scenario)
  return scenario
}

/** Returns whether an error comes from validating a scenario. */
export function isValidationError(error: unknown): error is Error {
  return error instanceof RangeError || error instanceof OptionError
}

function checkStack(value: unknown): Scenario['stack'] {
  if (value === 'serf' || value === 'swim') return value
  throw new RangeError(`stack: ${formatValue(value)} is not a valid stack; use serf or swim`)
}

function checkNodes(value: unknown, stack: Scenario['stack']): number {
  const max = MAX_NODES[stack]
  if (stack === 'swim' || !(typeof value === 'number' && value > max)) return integerInRange(value, 2, max, 'nodes')
  const other = `"stack: swim" supports up to ${MAX_NODES.swim}`
  throw new RangeError(`nodes: ${value} is not an integer from 2 to ${max}; ${other}`)
}

function assertSwimOnly({ events, accrual }: Scenario): void {
  const field = events.length > 0 ? 'events' : accrual && 'accrual'
  if (field !== undefined) throw new RangeError(`${field}: requires "stack: serf"; these nodes run only SWIM`)
}

/** The `Simulation` constructor validates the network options. */
function assertNetwork(network: NetworkOptions): void {
  rejectUnknownFields(network, NETWORK_KEYS, 'network')
  void new Simulation({ seed: 1, network }).now
}

function checkSwim(value: unknown): Partial<SwimOptions> {
  const overrides = object(value ?? {}, 'swim') as Partial<SwimOptions>
  swimOptions('lan', overrides)
  return overrides
}

function checkAccrual(value: unknown): AccrualOptions {
  return accrualOptions(object(value, 'accrual'))
}

/** A fault on a nonexistent node would have no effect, so it is rejected as a mistake. */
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

/** An event after the end of the run would never fire, so it is rejected as a mistake. */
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
