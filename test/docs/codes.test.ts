import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { inProject } from '../support/project.ts'

const CATALOG = 'packages/common/src/codes.ts'
/** The codes of Node.js that the source handles. */
const NODE_CODES = ['ERR_HTTP_REQUEST_TIMEOUT', 'ERR_MODULE_NOT_FOUND', 'ERR_TLS_CERT_ALTNAME_INVALID']
/** The codes of applications in examples. */
const EXAMPLE_CODES = ['ERR_NO_SUCH_USER']

const INTRODUCTION = `# Error and warning codes

<!-- Generated from ${CATALOG} by \`npm test -- docs/codes -u\`. -->

Every error, warning, finding and drop has a \`code\`, which is [stable](../compatibility.md#api). Branch on the code. The message gives the details, and may change. In TypeScript the codes are union types, so a misspelled code does not compile.

| Kind | Where the code appears |
|---|---|
| \`HearsayError\` | A call throws or rejects with it. The HTTP API passes it on. If no caller awaits the work, it becomes a warning. |
| \`RemoteError\` | A handler on another member has failed. This error has the code of the handler's error, which can be any string. |
| \`ConfigError\` | The agent or \`optionsFromEnv()\` has read an invalid setting. |
| \`WireError\` | A decoder has rejected input from the network. The node counts it as a drop, and warns. |
| \`drop\` | \`stats().dropped\` or \`stats().unsent\` counts it. A drop that persists for a minute is also a warning and a finding. |
| \`warning\` | The \`warning\` event and the log report it, at most once a minute per peer and subject. |
| \`finding\` | \`node.findings()\`, \`hearsay doctor\` and the metric \`hearsay_finding\` report it for as long as the problem lasts. |
| \`http\` | An error response of the agent's [HTTP API](http.md#errors). |

Codes that start with \`ERR_PLUGIN_\` belong to [plugins](../internals/plugins.md) that are not part of hearsay.

## Codes

| Code | Kind | Cause | Remedy |
|---|---|---|---|
`

const read = (path: string): string => readFileSync(inProject(path), 'utf8')
const list = (folder: string): string[] =>
  readdirSync(inProject(folder), { recursive: true, encoding: 'utf8' }).map((file) => `${folder}/${file}`)

/** Returns the codes in a text. A match that ends with `_` is only a prefix. */
function codesIn(text: string): string[] {
  return (text.match(/\bERR_\w+/g) ?? []).filter((code) => !code.endsWith('_') && !code.startsWith('ERR_PLUGIN_'))
}

const entries = Array.from(
  read(CATALOG).matchAll(/(?:^ {2}\/\*\*((?:(?!\*\/).)*)\*\/\n)?^ {2}(ERR_\w+): ([^\n]+)/gms),
  ([, comment = '', code = '', kinds = '']) => {
    const [cause = '', remedy = ''] = comment.replace(/\n +\*?/g, '').split('Remedy:')
    return { code, kinds: kinds.replaceAll("'", '`').replaceAll(' |', ','), cause: cause.trim(), remedy: remedy.trim() }
  },
)
const codes = entries.map(({ code }) => code)
const sources = readdirSync(inProject('packages'))
  .flatMap((name) => list(`packages/${name}/src`))
  .filter((file) => file !== CATALOG && !/\.test\.tsx?$/.test(file))

describe('the catalog of codes', () => {
  it('has exactly the codes that the source uses, in alphabetical order', () => {
    const code = sources
      .filter((file) => /\.tsx?$/.test(file))
      .map((file) => read(file).replace(/^ *(\/?\*|\/\/).*/gm, ''))
    const used = new Set(code.flatMap(codesIn).filter((name) => !NODE_CODES.includes(name)))
    expect(codes).toEqual([...used].toSorted())
  })

  it('has every code that a docstring, a page or an alert rule names', () => {
    const known = new Set([...codes, ...NODE_CODES, ...EXAMPLE_CODES])
    const unknown = [...sources, ...list('docs'), ...list('deploy'), 'README.md', 'SECURITY.md']
      .filter((file) => /\.(tsx?|md|ya?ml|json)$/.test(file))
      .flatMap((file) => codesIn(read(file)).flatMap((code) => (known.has(code) ? [] : `${file}: ${code}`)))
    expect(unknown).toEqual([])
  })

  it('gives a cause and a remedy for each code', () => {
    expect(entries.filter(({ cause, remedy }) => cause === '' || remedy === '')).toEqual([])
  })

  it('matches its reference page', async () => {
    const rows = entries.map(({ code, kinds, cause, remedy }) => `| \`${code}\` | ${kinds} | ${cause} | ${remedy} |\n`)
    await expect(INTRODUCTION + rows.join('')).toMatchFileSnapshot(inProject('docs/reference/codes.md'))
  })
})
