import { readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { at, listFiles } from '../../tools/setup/root.mjs'
import { entryPoints, NODE_PAGE } from './api.mjs'
import { routeOf } from './routes.mjs'

const CONTENTS = 'docs/README.md'
const STUDIES = 'docs/lab.md'

/**
 * Returns the sidebars. Each section of `docs/README.md` is a group, and each link in its list is an entry.
 * @throws {Error} If a page in `docs` is not listed.
 */
export function sidebars() {
  const [, ...sections] = readFileSync(at(CONTENTS), 'utf8').split(/^## /m)
  const listed = new Set([CONTENTS])
  const groups = sections.map((section, i) => {
    const [text, ...lines] = section.split('\n')
    return { text, collapsed: i > 0, items: itemsOf(lines, listed) }
  })
  const missing = listFiles('docs').filter((file) => file.endsWith('.md') && !listed.has(file))
  if (missing.length > 0) throw new Error(`${missing.join(', ')} must be listed in ${CONTENTS}`)
  const api = [NODE_PAGE, ...entryPoints()].map(({ name, route }) => ({ text: name, link: route }))
  return {
    '/': groups,
    '/api/': [
      { text: 'API reference', link: '/api/', items: api },
      { text: 'Agent', items: [{ text: 'HTTP API', link: '/reference/http' }] },
    ],
  }
}

function itemsOf(lines, listed) {
  const items = []
  let nested = items
  for (const line of lines) {
    const [, indent, content] = /^( *)(?:\*|\d+\.) (.*)/.exec(line) ?? []
    if (content === undefined) continue
    const links = linksIn(CONTENTS, content)
    if (indent === '' && links.length === 0) {
      nested = []
      items.push({ text: content.replace(/:$/, ''), collapsed: true, items: nested })
    }
    for (const link of links) {
      if (listed.has(link.file)) continue
      listed.add(link.file)
      const parent = indent === '' ? items : nested
      parent.push(link.file === STUDIES ? { ...itemOf(link), collapsed: true, items: studies() } : itemOf(link))
    }
  }
  return items
}

function studies() {
  const links = linksIn(STUDIES, readFileSync(at(STUDIES), 'utf8'))
  const pages = links.filter(({ file }) => routeOf(file).startsWith('/studies/'))
  return [...new Map(pages.toReversed().map((link) => [link.file, itemOf(link)])).values()].toReversed()
}

/** Returns the links to pages. A label from the middle of a sentence gets a capital letter. */
function linksIn(page, text) {
  return [...text.matchAll(/\[([^\]]+)\]\((?![a-z]+:)([^)#]+\.md)[^)]*\)/g)].map(({ 1: label, 2: target, index }) => ({
    label:
      page === CONTENTS && index > 0
        ? label.replace(/^[a-z](?=[a-z-]*(?: |$))/, (letter) => letter.toUpperCase())
        : label,
    file: posix.join(posix.dirname(page), target),
  }))
}

function itemOf({ label, file }) {
  return { text: label.replaceAll('`', ''), link: routeOf(file).replace(/index$/, '') }
}
