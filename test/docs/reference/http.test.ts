import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { inProject } from '../../support/project.ts'
import { code, expectPage, table } from './page.ts'

interface Schema {
  readonly $ref?: string
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
}

type Content = Readonly<Record<string, { readonly schema?: Schema }>>

interface Operation {
  readonly tags: readonly string[]
  readonly summary: string
  readonly description?: string
  readonly parameters?: readonly { readonly name: string; readonly required: boolean }[]
  readonly requestBody?: { readonly content: Content }
  readonly responses: { readonly 200: { readonly content: Content } }
}

const SOURCE = 'packages/agent/openapi.json'
const { paths } = JSON.parse(readFileSync(inProject(SOURCE), 'utf8')) as {
  paths: Record<string, Record<string, Operation>>
}
const operations = Object.entries(paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, operation]) => ({
    route: `${method.toUpperCase()} ${path.replace('/v1/hearsay/', '')}`,
    ...operation,
  })),
)

function inputOf({ parameters = [], requestBody }: Operation): string {
  const field = (name: string, isRequired = false): string => (isRequired ? `**${code(name)}**` : code(name))
  const query = parameters.map(({ name, required }) => field(`?${name}`, required))
  const body = Object.values(requestBody?.content ?? {}).flatMap(({ schema }) =>
    schema ? Object.keys(schema.properties ?? {}).map((name) => field(name, schema.required?.includes(name))) : 'bytes',
  )
  return [...query, ...body].join(', ')
}

function outputOf({ responses }: Operation): string {
  const types = Object.values(responses[200].content).map(({ schema }) => schema?.$ref?.split('/').at(-1))
  return types[0] === undefined ? 'bytes' : code(types[0])
}

describe('the HTTP reference', () => {
  it('matches the OpenAPI document', async () => {
    const unlisted = new Set(operations)
    const routes = (...tags: string[]): string => {
      const rows = operations
        .filter((one) => tags.some((tag) => one.tags.includes(tag)) && unlisted.delete(one))
        .map((one) => [code(one.route), inputOf(one), outputOf(one), `${one.summary}. ${one.description ?? ''}`.trim()])
      return table(['Request', 'Input', 'Response', 'Description'], rows)
    }
    await expectPage('http', SOURCE, { routes })
    expect([...unlisted].map(({ route }) => route)).toEqual([])
  })
})
