import { resolve } from 'node:path'
import { toJsonSchema } from '@valibot/to-json-schema'
import { API, type Project, SymbolFlags, type Symbol as TypeSymbol } from 'typescript/unstable/sync'
import type { GenericSchema } from 'valibot'
import { VERSION } from '../../packages/agent/src/version.ts'
import { DESCRIPTIONS } from './descriptions.ts'
import { type Operation, OPERATIONS } from './operations.ts'
import { type Schema, TypeSchemas } from './type-schemas.ts'

type SchemaOf = (typeName: string) => Schema

const BYTES = { 'application/octet-stream': {} }
const DESCRIPTION =
  'The native API of the hearsay agent. Responses may gain fields at any time. The schema of an `application/x-ndjson` response describes each of its lines.'

/** Builds the OpenAPI document from the agent's request validators and response types. */
export function buildDocument(root: string): object {
  const compiler = new API({ cwd: root })
  try {
    const config = resolve(root, 'tsconfig.dist.json')
    const { checker, program } = compiler.updateSnapshot({ openProjects: [config] }).getProject(config) as Project
    const index = program.getSourceFile(resolve(root, 'packages/agent/src/index.ts'))
    const exported = checker.getExportsOfModule((index && checker.getSymbolAtLocation(index)) as TypeSymbol)
    const types = new TypeSchemas(checker)
    return describeApi(types, (name) => {
      const symbol = exported.find((candidate) => candidate.name === name)
      if (symbol === undefined) throw new Error(`hearsay-agent does not export the type ${name}`)
      const target = symbol.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
      return types.of(checker.getDeclaredTypeOfSymbol(target))
    })
  } finally {
    compiler.close()
  }
}

function describeApi(types: TypeSchemas, schemaOf: SchemaOf): object {
  const paths: Record<string, Record<string, object>> = {}
  for (const [tag, operations] of Object.entries(OPERATIONS))
    for (const operation of operations) {
      const [method = '', path = ''] = operation[0].toLowerCase().split(' ')
      const methods = (paths[`/v1/hearsay/${path}`] ??= {})
      methods[method] = { tags: [tag], ...describeOperation(operation, schemaOf) }
    }
  const error = { description: 'An error.', content: { 'application/json': { schema: schemaOf('ErrorResponse') } } }
  return {
    openapi: '3.1.0',
    info: { title: 'hearsay agent', version: VERSION, description: DESCRIPTION },
    servers: [{ url: 'http://127.0.0.1:8500' }],
    security: [{ token: [] }],
    paths,
    components: {
      securitySchemes: { token: { type: 'http', scheme: 'bearer', description: 'The output of `hearsay token`.' } },
      responses: { Error: error },
      schemas: types.components,
    },
  }
}

function describeOperation([route, response, summary, details = {}]: Operation, schemaOf: SchemaOf): object {
  const { query, body, isOpen = false, alsoStatus } = details
  const mediaType = response.endsWith('Line') ? 'application/x-ndjson' : 'application/json'
  const content = response === 'bytes' ? BYTES : { [mediaType]: { schema: schemaOf(response) } }
  return {
    operationId: route.toLowerCase().replace(/\W(\w)/g, (_, letter: string) => letter.toUpperCase()),
    summary,
    description: DESCRIPTIONS[route],
    security: isOpen ? [] : undefined,
    parameters: query && parametersOf(query),
    requestBody: body && {
      required: true,
      content: body === 'bytes' ? BYTES : { 'application/json': { schema: inputOf(body) } },
    },
    responses: {
      200: { description: 'Success.', content },
      ...(alsoStatus === undefined ? {} : { [alsoStatus]: { description: 'The check failed.', content } }),
      default: { $ref: '#/components/responses/Error' },
    },
  }
}

function parametersOf(query: GenericSchema): object[] {
  const { properties, required } = inputOf(query) as { properties: Record<string, Schema>; required: string[] }
  return Object.entries(properties).map(([name, schema]) => ({
    name,
    in: 'query',
    required: required.includes(name),
    schema,
  }))
}

/** The validators that take any input and then transform it, by their type: a repeatable parameter, and tags. */
const TRANSFORMED: Readonly<Record<string, object>> = {
  unknown: { type: 'array', items: { type: 'string' } },
  custom: { type: 'object', additionalProperties: { type: 'string' } },
}

function inputOf(validator: GenericSchema): Schema {
  const { $schema: _dialect, ...schema } = toJsonSchema(validator, {
    target: 'draft-2020-12',
    typeMode: 'input',
    ignoreActions: ['check'],
    overrideSchema: ({ valibotSchema }) => structuredClone(TRANSFORMED[valibotSchema.type]),
  })
  return schema
}
