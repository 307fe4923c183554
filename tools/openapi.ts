import { readFileSync, writeFileSync } from 'node:fs'
import { buildDocument } from './openapi/document.ts'

// Writes the OpenAPI document of the agent. With --check, fails if it is out of date instead.
const text = `${JSON.stringify(buildDocument(process.cwd()), undefined, 2)}\n`
for (const file of ['packages/agent/openapi.json', 'docs/reference/openapi.json']) {
  if (!process.argv.includes('--check')) writeFileSync(file, text)
  else if (readFileSync(file, 'utf8') !== text) {
    process.stdout.write(`${file}:1: the document does not match the agent's types\n`)
    process.exitCode = 1
  }
}
