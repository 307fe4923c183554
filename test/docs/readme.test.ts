import { existsSync, readFileSync } from 'node:fs'
import { dirname, join, posix } from 'node:path'
import { globSync } from 'tinyglobby'
import { describe, expect, it } from 'vitest'
import { inProject } from '../support/project.ts'
import {
  emptyHeadings,
  extractExamples,
  firstMissing,
  headingAnchors,
  localLinks,
  onPorts,
  portsOf,
} from './extract.ts'
import { markdownBelow } from './pages.ts'
import { testExamples } from './run-examples.ts'
import { CHECKERS } from '../simulation/whole-node/checkers.ts'

const ROOT = inProject('.')
const read = (page: string): string => readFileSync(join(ROOT, page), 'utf8')

testExamples('ts')

describe('documentation links', () => {
  for (const page of markdownBelow('.')) {
    it(`resolve in ${page}`, () => {
      const links = localLinks(read(page))
      expect(links.filter((link) => !resolves(page, link))).toEqual([])
    })
  }

  it('are broken if the file or the heading is missing', () => {
    const links = ['../CONTRIBUTING.md#style', '#reference', '../CONTRIBUTING.md#nowhere', '#nowhere', 'nowhere.md']
    expect(links.map((link) => resolves('docs/README.md', link))).toEqual([true, true, false, false, false])
  })

  it('exclude URLs and code', () => {
    const text = '[a](a.md#b) [`c`](#c) [d](https://d.example) `e[0](f)`\n```ts\ng[0](h)\n```\n'
    expect(localLinks(text)).toEqual(['a.md#b', '#c'])
  })

  it('use the anchors that GitHub generates', () => {
    const text = "# `swim`: Serf's tags\n## Cost\n```sh\n# a comment\n```\n### Cost\n"
    expect(headingAnchors(text)).toEqual(['swim-serfs-tags', 'cost', 'cost-1'])
  })
})

describe('the pages that the source names', () => {
  it('exist, with their headings', () => {
    const files = globSync(['{packages/*/src,bench,deploy,examples,site/src,tools}/**/*'], {
      cwd: ROOT,
      ignore: ['**/*.{md,test.ts}', '**/node_modules/**'],
    })
    const named = files.flatMap((file) =>
      (read(file).match(/(?<![\w/])docs\/[\w/-]+(?:\.md(?:#[\w-]+)?|(?<=\d{4}))/g) ?? []).map((link) => ({
        file,
        link,
      })),
    )
    expect(named.length).toBeGreaterThan(20)
    expect(named.filter(({ link }) => !resolves('README.md', link))).toEqual([])
  })
})

describe('the table of contents', () => {
  it('lists every page, because the navigation of the site is built from it', () => {
    const listed = localLinks(read('docs/README.md')).map((link) => posix.join('docs', link))
    expect(markdownBelow('docs').filter((page) => !listed.includes(page))).toEqual(['docs/README.md'])
  })
})

describe('documentation headings', () => {
  it('all have content', () => {
    const empty = (page: string): string[] => emptyHeadings(read(page))
    expect(markdownBelow('.').flatMap((page) => empty(page).map((heading) => `${page}: ${heading}`))).toEqual([])
  })

  it('are empty without text, code or a subheading', () => {
    expect(emptyHeadings('# a\n## b\n\n## c\n```sh\n# d\n```\n## e\ntext\n### f\n')).toEqual(['## b', '### f'])
  })
})

describe('the README', () => {
  // regression: readme-sessions-survive-logout
  it('sends sessions to the sharded map, as the table of features does', () => {
    expect(read('README.md')).toContain("new SessionStore(node.shardedMap('sessions'))")
    expect(read('docs/README.md').match(/^\|.*sessions.*$/gim)).toEqual([expect.stringContaining('`shardedMap()`')])
  })
})

describe('the guarantees', () => {
  it('each link to a test, and name checkers that exist', () => {
    const table = /^(?:\|.*\n)+/m.exec(read('docs/failures.md').split('\n## Guarantees\n')[1] ?? '')?.[0] ?? ''
    const rows = table.trimEnd().split('\n').slice(2)
    expect(rows.length).toBeGreaterThan(5)
    expect(rows.filter((row) => !/\]\(\.\.\/test\/[^)]+\.ts\) \|$/.test(row))).toEqual([])
    const named = [...table.matchAll(/\[([^\]]+)\]\(\.\.\/test\/simulation\/whole-node\/checkers\.ts\)/g)].map(
      ([, name]) => name,
    )
    expect(CHECKERS.map(({ name }) => name)).toEqual(expect.arrayContaining(named))
  })
})

describe('extracting examples', () => {
  it('extracts only marked blocks, with the output that follows them', () => {
    const text = 'a\n```ts\nno\n```\n```ts run\nyes\n```\nb\n```text output\n1\n2\n```\n```text\n3\n```\n'
    expect(extractExamples('p.md', text)).toEqual([
      { page: 'p.md', line: 5, language: 'ts', code: 'yes\n', output: ['1', '2'] },
    ])
  })

  it('finds and substitutes the loopback ports of an example', () => {
    const code =
      'a --bind 127.0.0.1:17946 --http 127.0.0.1:18500 &\nb --join 127.0.0.1:17946 --bind 127.0.0.1:0 10.0.0.1:5'
    expect(portsOf(code)).toEqual(['17946', '18500'])
    expect(onPorts(code, [20001, 20002])).toBe(
      'a --bind 127.0.0.1:20001 --http 127.0.0.1:20002 &\nb --join 127.0.0.1:20001 --bind 127.0.0.1:0 10.0.0.1:5',
    )
  })

  it('requires the output lines in order', () => {
    expect(firstMissing(['a', 'c'], ['a', 'b', 'c'])).toBeUndefined()
    expect(firstMissing(['c', 'a'], ['a', 'b', 'c'])).toBe('a')
  })
})

/** Returns whether the file that a link on `page` points to exists, and has the link's `#anchor`, if any. */
function resolves(page: string, link: string): boolean {
  const [path = '', anchor] = link.split('#')
  const file = path === '' ? join(ROOT, page) : join(ROOT, dirname(page), path)
  if (!existsSync(file)) return false
  return anchor === undefined || !file.endsWith('.md') || headingAnchors(readFileSync(file, 'utf8')).includes(anchor)
}
