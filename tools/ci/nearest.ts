import { posix } from 'node:path'
import type { Source } from '../lint/project.ts'

/** A test file that the gate may run. */
export interface SlowTest {
  readonly file: string
  readonly expectedMs: number
}

/** How far a path is from the changed code. */
interface Distance {
  readonly steps: number
  /** The nearest changed file. It is undefined if nothing has changed. */
  readonly changedFile?: string
}

/** A folder that holds the tests of the folders with the same name, such as `test/features/ring` or `test/docs`. */
const TEST_FOLDER = /^test\/(?:features\/)?[^/]+$/

/**
 * Sorts tests by their distance from the changed code. Among equally near tests, the fastest comes first.
 *
 * One step leads from a file to a file that imports it, between a folder and an entry of that folder, or from a folder
 * to the test folder with the same name. Each doubling of the age of a change adds one step.
 *
 * @param changes - The files of each change, newest first.
 */
export function nearestFirst(
  tests: readonly SlowTest[],
  changes: readonly (readonly string[])[],
  sources: readonly Source[],
): (SlowTest & Distance)[] {
  const graph = buildGraph(sources, changes.flat())
  const searches = changes.map((files) => search(graph, files))
  const distanceOf = (file: string): Distance =>
    searches.reduce<Distance>(
      (best, found, age) => {
        const distance = found.get(file)
        const steps = (distance?.steps ?? Infinity) + Math.log2(1 + age)
        return steps < best.steps ? { ...distance, steps } : best
      },
      { steps: Number.MAX_VALUE },
    )
  return tests
    .map((test) => ({ ...test, ...distanceOf(test.file) }))
    .sort((a, b) => a.steps - b.steps || a.expectedMs - b.expectedMs)
}

/** Returns, for each file and folder, the paths that are one step away. */
function buildGraph(sources: readonly Source[], changedFiles: readonly string[]): Map<string, Set<string>> {
  const graph = new Map<string, Set<string>>()
  const addStep = (from: string, to: string): void => void graph.set(from, (graph.get(from) ?? new Set()).add(to))
  for (const file of [...sources.map(({ path }) => path), ...changedFiles]) {
    for (let path = file; path !== '.'; path = posix.dirname(path)) {
      addStep(path, posix.dirname(path))
      addStep(posix.dirname(path), path)
    }
  }
  const paths = [...graph.keys()]
  for (const folder of paths.filter((path) => TEST_FOLDER.test(path))) {
    for (const path of paths) if (posix.basename(path) === posix.basename(folder)) addStep(path, folder)
  }
  for (const { path, imports } of sources) {
    for (const { file } of imports) if (file !== undefined) addStep(file, path)
  }
  return graph
}

/** Searches breadth first. The map is also the queue, because its iterator visits the entries that are added. */
function search(graph: ReadonlyMap<string, ReadonlySet<string>>, files: readonly string[]): Map<string, Distance> {
  const found = new Map<string, Distance>(files.map((file) => [file, { steps: 0, changedFile: file }]))
  for (const [path, distance] of found) {
    for (const next of graph.get(path) ?? []) {
      if (!found.has(next)) found.set(next, { ...distance, steps: distance.steps + 1 })
    }
  }
  return found
}
