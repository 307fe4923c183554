import { copyFileSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join, posix } from 'node:path'
import { at, listFiles, readIfExists } from '../../tools/setup/root.mjs'
import { STAGE } from './paths.mjs'
import { copyOf, linkToTour, replaceLinks, routeOf } from './routes.mjs'

const LANGUAGES = { Dockerfile: 'docker', '.service': 'ini', '.ts': 'ts', '.yaml': 'yaml', '.json': 'json' }
const PLAYGROUND_GUIDE = 'docs/lab.md'

/** Writes a page for `docs/README.md` and, recursively, a page or a copy of every file that a page links to. */
export function writePages() {
  const files = new Set(['docs/README.md']) // grows during the loop
  const publish = (page, target) => {
    if (!existsSync(at(target))) throw new Error(`${page} links to ${target}, which does not exist`)
    const file = statSync(at(target)).isDirectory() ? posix.join(target, 'README.md') : target
    if (!existsSync(at(file))) throw new Error(`${page} links to the folder ${target}; link to a file instead`)
    files.add(file)
    return routeOf(file) === undefined ? copyOf(file) : `${routeOf(file)}.md`
  }
  for (const file of files) {
    const route = routeOf(file)
    if (route === undefined) copy(file)
    else
      write(
        `${route}.md`,
        replaceLinks(file, linkToTour(route, markdownOf(file)), (target) => publish(file, target)),
      )
  }
}

/** Copies a file of the repository to the site, and returns its URL. */
export function copy(file, url = copyOf(file)) {
  const target = join(STAGE, 'public', url)
  mkdirSync(dirname(target), { recursive: true })
  copyFileSync(at(file), target)
  return url
}

/** Writes a page, unless it is unchanged, so that the development server reloads only what was edited. */
export function write(path, text) {
  const target = join(STAGE, path)
  mkdirSync(dirname(target), { recursive: true })
  if (readIfExists(target) !== text) writeFileSync(target, text)
}

function markdownOf(file) {
  const text = readFileSync(at(file), 'utf8')
  if (!file.endsWith('.md')) return listing(file, text)
  if (file.startsWith('examples/')) return text + sourcesOf(posix.dirname(file))
  if (file !== PLAYGROUND_GUIDE) return text
  return text.replace(
    '\n',
    '\n\n::: tip <a href="./playground/index.html" target="_self">Open the playground</a>\n:::\n',
  )
}

function listing(file, text) {
  const language = LANGUAGES[posix.extname(file) || posix.basename(file)] ?? 'text'
  return `---\nsearch: false\naside: false\n---\n\n# ${file}\n\n~~~~${language}\n${text}~~~~\n`
}

/** A Git host shows an example's files beside its README. On the site, the page has to list them. */
function sourcesOf(folder) {
  const names = listFiles(folder).map((file) => posix.basename(file))
  const items = names.filter((name) => name !== 'README.md').map((name) => `* [\`${name}\`](${name})\n`)
  return `\n## Source code\n\n${items.join('')}`
}
