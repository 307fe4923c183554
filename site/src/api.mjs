import { readFileSync, writeFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { Application, Converter, ReflectionKind } from 'typedoc'
import { EXPORTS } from '../../tools/setup/entries.mjs'
import { at } from '../../tools/setup/root.mjs'
import { STAGE } from './paths.mjs'

const FOLDER = join(STAGE, 'api')

/** A heading such as "Returns". It has no id of its own, and a generated one could collide with that of a member. */
const LABEL = /^#{4,} ([A-Z][A-Za-z ]*)$/gm

/** Names the base class or interface of a member. The member's class already links to it. */
const ORIGIN = /^#{4,} (?:Overrides|Inherited from|Implementation of)\n\n.+\n/gm

/** The functions that most readers look for. Each is the first on its page. */
const MAIN = new Set(['createNode', 'createAgent', 'virtualNetwork'])

/** An additional page, which lists what the default plugins add to a node. */
export const NODE_PAGE = {
  name: 'Node methods',
  contents: 'The methods, events and options of a node with the default plugins',
  stability: 'Public',
  route: '/api/node',
}

/** The public entry points, in the order and with the descriptions of the architecture page. */
export function entryPoints() {
  const rows = readFileSync(at('docs/internals/architecture.md'), 'utf8').matchAll(
    /^\| (`hearsay.*) \| (.*) \| (.*) \|$/gm,
  )
  const described = [...rows].flatMap(([, names, contents, stability]) =>
    names
      .match(/[\w./-]+/g)
      .map((name) => ({ name, contents, stability, route: `/api/${name.replaceAll(/\W/g, '-')}` })),
  )
  const names = Object.keys(EXPORTS).filter((name) => !/\/internal|-common|\/unstable/.test(name))
  const missing = names.filter((name) => !described.some((entry) => entry.name === name))
  if (missing.length > 0) throw new Error(`add ${missing.join(', ')} to the exports in docs/internals/architecture.md`)
  return described.filter(({ name }) => names.includes(name))
}

/** Writes one page for each public entry point, from the declarations that are published. */
export async function writeApi() {
  const entries = entryPoints()
  const pages = [...entries, NODE_PAGE]
  const app = await Application.bootstrapWithPlugins({
    plugin: ['typedoc-plugin-markdown', 'typedoc-plugin-missing-exports'].map((name) => import.meta.resolve(name)),
    placeInternalsInOwningModule: true,
    entryPoints: [...entries.map(({ name }) => declarationsOf(name)), at('site/src/node.d.ts')],
    tsconfig: at('site/tsconfig.api.json'),
    name: 'API reference',
    readme: 'none',
    out: FOLDER,
    router: 'module',
    entryFileName: 'index',
    alwaysCreateEntryPointModule: true,
    disableSources: true,
    excludeExternals: true,
    excludeInternal: true,
    excludeProtected: true,
    externalPattern: ['**/node_modules/**'],
    groupOrder: ['Functions', 'Classes', 'Variables', 'Interfaces', 'Type Aliases', '*'],
    sortEntryPoints: false,
    hidePageHeader: true,
    hideBreadcrumbs: true,
    useCustomAnchors: true,
    sanitizeComments: true,
    expandObjects: true,
    expandParameters: true,
    parametersFormat: 'table',
    interfacePropertiesFormat: 'table',
    classPropertiesFormat: 'table',
    typeAliasPropertiesFormat: 'table',
    propertyMembersFormat: 'table',
    typeDeclarationFormat: 'table',
    tableColumnSettings: { hideInherited: true, hideModifiers: true, hideOverrides: true, hideSources: true },
    logLevel: 'Error',
  })
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const [i, module] of project.getChildrenByKind(ReflectionKind.Module).entries()) {
      module.name = posix.basename(pages[i].route)
    }
  })
  const project = await app.convert()
  for (const { children } of project?.children.flatMap(({ groups = [] }) => groups) ?? [])
    children.sort((a, b) => MAIN.has(b.name) - MAIN.has(a.name))
  if (project !== undefined) await app.generateOutputs(project)
  if (project === undefined || app.logger.hasErrors()) throw new Error('TypeDoc failed; see its messages above')
  for (const page of pages) introduce(page)
  writeFileSync(join(FOLDER, 'index.md'), indexOf(entries))
}

function declarationsOf(specifier) {
  const [name, ...subpath] = specifier.split('/')
  const folder = at('packages', name.replace('hearsay-', ''))
  const target = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).exports[['.', ...subpath].join('/')]
  return join(folder, target.types ?? target.require.types)
}

/** Replaces the heading, which is a file name, with the import specifier and a description. */
function introduce({ name, contents, stability, route }) {
  const file = join(STAGE, `${route}.md`)
  const heading = `---\npageClass: api\noutline: [2, ${name === NODE_PAGE.name ? 5 : 3}]\n---\n\n# ${name}\n\n${contents}. Stability: ${stability.toLowerCase()}.`
  const text = readFileSync(file, 'utf8')
    .replace(/^# .*/, heading)
    .replaceAll(/\| - \|$/gm, '| |')
  writeFileSync(file, text.replaceAll(ORIGIN, '').replaceAll(LABEL, '<p class="label">$1</p>'))
}

function indexOf(entries) {
  return [
    '# API reference\n',
    'These pages are generated from the TypeScript declarations of the packages. Most applications need only [`createNode()`](/api/hearsay.md#createnode) and the [methods, events and options of a node](/api/node.md). For other languages, the agent has an [HTTP API](/reference/http.md).\n',
    '| Import | Contents | Stability |\n|---|---|---|',
    ...entries.map(
      ({ name, contents, stability, route }) => `| [\`${name}\`](${route}.md) | ${contents} | ${stability} |`,
    ),
  ].join('\n')
}
