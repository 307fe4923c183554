import { describe, expect, it } from 'vitest'
import { createProject } from '../lint/project.ts'
import { nearestFirst } from './nearest.ts'

const STORE = 'src/features/store/store.ts'
const TOPICS = 'src/features/topics/topics.ts'
const IMPORTER = 'src/features/store/store.slow.test.ts'
const SIBLING = 'src/features/store/other.slow.test.ts'
const CHECK = 'test/verify/simulation/store.ts'
const TOPICS_TEST = 'src/features/topics/deep/er/topics.slow.test.ts'
const DOCS_TEST = 'test/docs/blocks.slow.test.ts'

const { sources } = createProject({
  [STORE]: '',
  [TOPICS]: '',
  [IMPORTER]: "import './store.ts'",
  [SIBLING]: '',
  [CHECK]: "import '../../features/store/run.ts'",
  'test/features/store/run.ts': "import 'hearsay/testing'",
  [TOPICS_TEST]: "import '../../topics.ts'",
  [DOCS_TEST]: '',
})

/** Slowest first. */
const TESTS = [IMPORTER, SIBLING, CHECK, TOPICS_TEST, DOCS_TEST].map((file, i) => ({ file, expectedMs: 10 - i }))

const order = (...changes: string[][]): string[] => nearestFirst(TESTS, changes, sources).map(({ file }) => file)

describe('the order of the slow tests', () => {
  it('starts with the importers of a changed file, then its folder, then the checks of its feature', () => {
    expect(order([STORE]).slice(0, 3)).toEqual([IMPORTER, SIBLING, CHECK])
  })

  it('starts with a test that has changed itself', () => {
    expect(order([STORE, CHECK])[0]).toBe(CHECK)
  })

  it('prefers the newer change, but takes the nearest tests of an older change before distant ones', () => {
    expect(order([TOPICS], [STORE]).slice(0, 2)).toEqual([TOPICS_TEST, IMPORTER])
    expect(order([STORE], [TOPICS]).slice(0, 4)).toEqual([IMPORTER, TOPICS_TEST, SIBLING, CHECK])
  })

  it('finds the tests of a deleted file and of a page', () => {
    expect(order(['src/features/store/deleted.ts']).slice(0, 2)).toEqual([SIBLING, IMPORTER])
    expect(nearestFirst(TESTS, [['docs/a.md']], sources)[0]).toMatchObject({
      file: DOCS_TEST,
      steps: 3,
      changedFile: 'docs/a.md',
    })
  })

  it('is fastest first without a history, and if the only commit adds every file', () => {
    const fastestFirst = TESTS.map(({ file }) => file).toReversed()
    expect(order()).toEqual(fastestFirst)
    expect(order(sources.map(({ path }) => path))).toEqual(fastestFirst)
  })
})
