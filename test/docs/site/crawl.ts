import { readdirSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'

/** The result of {@link crawl}. */
export interface Crawl {
  readonly pages: number
  readonly links: number
  /** Links to a missing file or anchor, or out of the base path, and assets from other hosts. */
  readonly broken: string[]
}

const ORIGIN = 'http://site.invalid'
const REFERENCE = /<(\w+)\b[^<>]*?\s(?:href|src)="([^"]*)"/g

/** Follows every link, image, script and style sheet of the HTML files in a folder that is served below `base`. */
export function crawl(folder: string, base: string): Crawl {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
  const files = new Set(entries.map((entry) => relative(folder, join(entry.parentPath, entry.name))))
  const pages = [...files].filter((file) => file.endsWith('.html'))
  const texts = new Map(pages.map((page) => [page, readFileSync(join(folder, page), 'utf8')]))
  const anchors = new Map([...texts].map(([page, text]) => [page, new Set(text.match(/(?<=\sid=")[^"]+/g))]))

  const resolves = (tag: string, url: URL): boolean => {
    if (url.origin !== ORIGIN) return tag === 'a' || url.protocol === 'data:'
    const file = decodeURIComponent(url.pathname).replace(/\/$/, '/index.html').slice(base.length)
    const anchor = decodeURIComponent(url.hash.slice(1))
    const isRoute = anchor.startsWith('/') && file === 'playground/index.html'
    const hasAnchor = anchor === '' || isRoute || anchors.get(file)?.has(anchor) === true
    return url.pathname.startsWith(base) && files.has(file) && hasAnchor
  }
  const links = [...texts].flatMap(([page, text]) =>
    [...text.matchAll(REFERENCE)].map(([, tag = '', target = '']) => ({ page, tag, target })),
  )
  const broken = links.filter(({ page, tag, target }) => !resolves(tag, new URL(target, ORIGIN + base + page)))
  return { pages: pages.length, links: links.length, broken: broken.map(({ page, target }) => `${page}: ${target}`) }
}
