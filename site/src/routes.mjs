import { posix } from 'node:path'

/** The first pattern that matches a file of the repository gives the route of its page. */
const PAGES = [
  [/^README\.md$/, '/overview'],
  [/^SECURITY\.md$/, '/threat-model'],
  [/^docs\/README\.md$/, '/contents'],
  [/^docs\/(.*)\.md$/, '/$1'],
  [/^packages\/lab\/src\/studies\/([^/]+)\/README\.md$/, '/studies/$1'],
  [/^((?:deploy|examples)(?:\/.*)?)\/README\.md$/, '/$1/index'],
  [/^([A-Z]+)(?:\.md)?$/, (_, name) => `/${name.toLowerCase()}`],
  [/^(.*)\/README\.md$/, '/source/$1/index'],
  [/^(.*)\.md$/, '/source/$1'],
  [/^(?:deploy|examples)\/.*/, (file) => `/${file.replaceAll('.', '-')}`],
]

/** Returns the route of the page for a file, without an extension, or undefined if the file is only copied. */
export function routeOf(file) {
  const rule = PAGES.find(([pattern]) => pattern.test(file))
  return rule && file.replace(...rule)
}

/** Returns the URL of a copied file. Source code gets the extension `.txt`, so that browsers show it. */
export function copyOf(file) {
  if (file.startsWith('docs/')) return file.slice('docs'.length)
  return /\.(?:svg|png|json)$/.test(file) ? `/source/${file}` : `/source/${file.replaceAll(/(?<=^|\/)\./g, '')}.txt`
}

const TOUR_LINK = /\[((?:!\[[^\]]*\]\([^)]*\))?[^[\]]*)\]\([^)\s]*lab\.md "(#\/tour[^"]*)"\)/g

/**
 * Makes each link like `[text](lab.md "#/tour/swim")` open the playground at the address in its title. On a Git
 * host, such a link leads to the page that explains how to start the playground.
 */
export function linkToTour(route, text) {
  const playground = posix.relative(posix.dirname(route), '/playground/index.html')
  return text.replaceAll(TOUR_LINK, `<a href="${playground}$2" target="_self">$1</a>`)
}

const CODE_OR_LINK = /^ *```[\s\S]*?^ *```$|`[^`\n]*`|\]\((?![a-z]+:|#)([^)\s#]+)/gm

/** Replaces the target of each relative link and image of a page. `replace` receives the file that it refers to. */
export function replaceLinks(page, text, replace) {
  return text.replaceAll(CODE_OR_LINK, (match, target) =>
    target === undefined ? match : `](${replace(posix.join(posix.dirname(page), target))}`,
  )
}
