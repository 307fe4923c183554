import { parseSync, Visitor } from 'rolldown/utils'
import { analyse } from 'scslre'
import { type Finding, lineOf, type Source } from './project.ts'
import type { Rule } from './rule.ts'

/**
 * Finds quantifiers that make a regular expression superlinear. The analysis is static, so its result does not depend
 * on the machine's speed. In `new RegExp()`, each placeholder of a template counts as one letter.
 */
export const regexRule: Rule = {
  name: 'regex',
  description: 'the packages have no regular expression with superlinear quantifiers',
  find: ({ sources }) => sources.filter(({ path, isTest }) => !isTest && path.startsWith('packages/')).flatMap(scan),
}

function scan({ path, text, code }: Source): Finding[] {
  if (!/\/ +\/|RegExp\(/.test(code)) return []
  const findings: Finding[] = []
  const check = (start: number, source: string, flags: string): void => {
    const [report] = analyse({ source, flags }).reports
    if (report === undefined) return
    const problem = `/${source}/ takes superlinear time on a run of ${JSON.stringify(report.character.pick)}`
    const advice = 'anchor the expression, bound the repetition, or use string methods'
    findings.push({ file: path, line: lineOf(text, start), problem, advice })
  }
  new Visitor({
    Literal(node) {
      if ('regex' in node) check(node.start, node.regex.pattern, node.regex.flags)
    },
    NewExpression({ start, callee, arguments: [source, second] }) {
      if (callee.type !== 'Identifier' || callee.name !== 'RegExp') return
      const flags = second?.type === 'Literal' ? String(second.value) : ''
      if (source?.type === 'Literal') check(start, String(source.value), flags)
      if (source?.type === 'TemplateLiteral')
        check(start, source.quasis.map(({ value }) => value.cooked).join('x'), flags)
    },
  }).visit(parseSync(path, text).program)
  return findings
}
