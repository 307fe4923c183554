import { expect, it } from 'vitest'
import { parseYaml } from './yaml-document.ts'

function parse(text: string): unknown {
  return parseYaml(text, 'a.yaml', (where, problem) => new Error(`${where}: ${problem}`)).document.toJS()
}

it('parses anchors, and the same key in different maps', () => {
  expect(parse('---\na: &x { a: 1 }\nb: *x\n')).toEqual({ a: { a: 1 }, b: { a: 1 } })
})

it('ends a line at a lone carriage return', () => {
  expect(parse('# title\ra: 1\r')).toEqual({ a: 1 })
})

it.each([
  ['a repeated key', 'a: 1\nb:\n  c: 1\n  "c": 2', 'a.yaml:4: the key "c" is repeated'],
  ['a circular value', 'a: &x [1, *x]', 'a.yaml:1: the alias *x is inside the value that it refers to'],
  ['two documents', 'a: 1\n---\na: 2', 'a.yaml:2: a file must hold only one YAML document'],
  ['65 levels', '['.repeat(65) + ']'.repeat(65), 'a.yaml:1: lists and maps are nested more than 64 levels deep'],
  ['20,000 levels', '['.repeat(20_000) + ']'.repeat(20_000), 'nested more than 64 levels deep'],
])('rejects %s', (_, text, message) => {
  expect(() => parse(text)).toThrow(message)
})
