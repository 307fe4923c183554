import { parseYaml } from 'hearsay-agent/internal'
import { didYouMean, errorMessage } from 'hearsay-common'
import { readTextFile } from 'hearsay-common/node'
import { isMap, isScalar, type Pair } from 'yaml'
import { findTask, tasks } from '../tasks/index.ts'
import { validateValue, type SweepTask } from '../tasks/task.ts'
import { readAxis, readNumber, readSeeds, type ValueSource, InvalidValueError } from './axis-values.ts'
import { SweepError } from './sweep-error.ts'
import { MAX_POINTS, type SweepPlan } from './sweep-plan.ts'

const KEYS = ['task', 'grid', 'seeds', 'fixed']

/**
 * Reads a sweep file in YAML or JSON.
 *
 * @throws SweepError naming the file, line and key.
 */
export function readSweepFile(path: string): SweepPlan {
  return parseSweep(readText(path), path)
}

/** Parses the text of a sweep file. @throws SweepError */
export function parseSweep(text: string, path: string): SweepPlan {
  const { document, lineAt } = parseYaml(text, path, (where, problem) => new SweepError(where, problem))
  const entries = new Entries(document.contents, lineAt, { where: `${path}:1`, label: '', example: 'task: spread' })
  entries.rejectUnknownKeys(KEYS, 'key')
  const task = readTask(entries, path)
  const grid = readGrid(entries, task)
  const fixed = readFixed(entries, task, grid)
  return { task, fixed, ...expand(entries, grid, path) }
}

/**
 * The parts of the "must be a map" error message. `label` is the YAML key plus a space. `example` shows a valid map.
 */
interface ErrorContext {
  readonly where: string
  readonly label: string
  readonly example: string
}

/** A YAML map, with the location of each key. */
class Entries {
  readonly where: string
  readonly #pairs: ReadonlyMap<string, { readonly value: unknown; readonly where: string }>
  readonly #lineAt: (offset: number) => string

  constructor(node: unknown, lineAt: (offset: number) => string, { where, label, example }: ErrorContext) {
    if (!isMap(node)) throw new SweepError(where, `${label}must be a map, as in "${example}"`)
    this.where = where
    this.#lineAt = lineAt
    this.#pairs = new Map(node.items.map((pair) => this.#entry(pair)))
  }

  get names(): string[] {
    return [...this.#pairs.keys()]
  }

  /** Returns a key's location. If the key is missing, returns the location of the enclosing map. */
  locationOf(name: string): string {
    return this.#pairs.get(name)?.where ?? this.where
  }

  get(name: string): unknown {
    return this.#pairs.get(name)?.value
  }

  /** Returns the map under the key `name`, if present. If the value is not a map, the error message shows `example`. */
  child(name: string, example: string): Entries | undefined {
    if (!this.#pairs.has(name)) return undefined
    return new Entries(this.get(name), this.#lineAt, { where: this.locationOf(name), label: `${name} `, example })
  }

  /** Parses a key's value with `read`. Adds the key's location to any error. */
  read<T>(name: string, read: () => T): T {
    try {
      return read()
    } catch (error) {
      if (!(error instanceof InvalidValueError)) throw error
      throw new SweepError(this.locationOf(name), `${name} ${error.message}`, { cause: error })
    }
  }

  /** @throws SweepError for an unknown key, suggesting the closest known one */
  rejectUnknownKeys(known: readonly string[], label: string): void {
    const name = this.names.find((candidate) => !known.includes(candidate))
    if (name !== undefined) throw new SweepError(this.locationOf(name), unknownName(label, name, known))
  }

  #entry({ key, value }: Pair): [string, { value: unknown; where: string }] {
    const offset = (isScalar(key) ? key.range?.[0] : 0) ?? 0
    return [String(isScalar(key) ? key.value : key), { value, where: this.#lineAt(offset) }]
  }
}

interface GridAxis {
  readonly name: string
  readonly source: ValueSource
}

interface Grid {
  readonly entries: Entries | undefined
  readonly task: SweepTask
  readonly axes: readonly GridAxis[]
}

function readTask(entries: Entries, path: string): SweepTask {
  const node = entries.get('task')
  const names = tasks.map((task) => task.name)
  if (node === undefined) throw new SweepError(path, `"task" is required and must be one of ${names.join(', ')}`)
  const name = String(isScalar(node) ? node.value : node)
  const task = findTask(name)
  if (task === undefined) throw new SweepError(entries.locationOf('task'), unknownName('task', name, names))
  return task
}

function readGrid(entries: Entries, task: SweepTask): Grid {
  const grid = entries.child('grid', 'nodes: [8, 16]')
  grid?.rejectUnknownKeys(Object.keys(task.parameters), 'parameter')
  const names = grid?.names ?? []
  const axes = names.map((name) => ({
    name,
    source: (grid as Entries).read(name, () => readAxis(grid?.get(name), name)),
  }))
  return { entries: grid, task, axes }
}

function readFixed(entries: Entries, task: SweepTask, grid: Grid): Record<string, number> {
  const fixed = entries.child('fixed', 'nodes: 8')
  if (fixed === undefined) return {}
  fixed.rejectUnknownKeys(Object.keys(task.parameters), 'parameter')
  const duplicate = fixed.names.find((name) => grid.axes.some((axis) => axis.name === name))
  if (duplicate !== undefined) throw new SweepError(fixed.locationOf(duplicate), `${duplicate} is also in the grid`)
  return Object.fromEntries(
    fixed.names.map((name) => [name, fixed.read(name, () => checked(task, name, readNumber(fixed.get(name), name)))]),
  )
}

/** Generates the axis values and seeds. Throws if the sweep would have too many points. */
function expand(
  entries: Entries,
  { entries: grid, task, axes }: Grid,
  path: string,
): Pick<SweepPlan, 'axes' | 'seeds'> {
  const node = entries.get('seeds')
  const seeds = entries.read('seeds', () => (node === undefined ? ONE_SEED : readSeeds(node)))
  const points = axes.reduce((product, axis) => product * axis.source.size, seeds.size)
  if (points > MAX_POINTS) throw new SweepError(path, `has ${points} points, but the limit is ${MAX_POINTS}`)
  const valuesOf = ({ name, source }: GridAxis): number[] =>
    (grid as Entries).read(name, () => source.values().map((value) => checked(task, name, value)))
  return {
    axes: axes.map((axis) => ({ name: axis.name, values: valuesOf(axis) })),
    seeds: entries.read('seeds', () => seeds.values()),
  }
}

const ONE_SEED: ValueSource = { size: 1, values: () => [1] }

function checked(task: SweepTask, name: string, value: number): number {
  const spec = task.parameters[name]
  const problem = spec === undefined ? undefined : validateValue(value, spec)
  if (problem !== undefined) throw new InvalidValueError(`is ${value}, but ${problem}`)
  return value
}

function unknownName(label: string, name: string, known: readonly string[]): string {
  return `unknown ${label} "${name}"${didYouMean(name, known, '.')} Valid names: ${known.join(', ')}`
}

function readText(path: string): string {
  try {
    return readTextFile(path, 'sweep')
  } catch (error) {
    throw new SweepError(path, `cannot be read: ${errorMessage(error)}`, { cause: error })
  }
}
