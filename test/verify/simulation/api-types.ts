import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { projectRoot } from '../../../tools/lint/project.ts'
import { compile, type CompilerError } from '../../compatibility/types/compile.ts'
import { PRELUDE, programOf, VALID_LINES, INVALID_LINES } from '../../compatibility/types/invalid-programs.ts'
import type { Check, Report } from '../check.ts'

/** Tests the types of the public API. */
export const check: Check = {
  name: 'api-types',
  title: 'the public API has the documented types, and the compiler rejects each misuse',
  async run(_size, report) {
    const root = projectRoot()
    const asserted = readAssertions(root)
    const programs = {
      asserted,
      valid: programOf(VALID_LINES),
      invalid: programOf(INVALID_LINES),
      changed: breakOneAssertion(asserted),
    }
    const errors = await compile(root, programs)
    const errorsIn = (name: keyof typeof programs): readonly CompilerError[] => errors.get(name) ?? []
    report.figure('types compared', asserted.match(/\bsame</g)?.length ?? 0)
    report.figure('valid lines', VALID_LINES.length)
    report.figure('invalid lines', INVALID_LINES.length)
    for (const name of ['asserted', 'valid'] as const) {
      for (const { line, text } of errorsIn(name)) report.expect(false, `${name}, line ${line}: ${text}`)
    }
    expectInvalidLinesRejected(report, errorsIn('invalid'))
    report.expect(errorsIn('changed').length > 0, 'a changed type went undetected')
  },
}

/** Returns the type assertions, with the imports that a user of the package would write. */
function readAssertions(root: string): string {
  const text = readFileSync(join(root, 'test/compatibility/types/public-api.ts'), 'utf8')
  return text
    .replace("'../../../packages/hearsay/src/index.ts'", "'hearsay'")
    .replace("'../../../packages/hearsay/src/testing/index.ts'", "'hearsay/testing'")
}

/** Breaks one assertion, to show that the check can fail. */
function breakOneAssertion(text: string): string {
  return text.replace("same<MemberStatus, 'alive' | ", 'same<MemberStatus, ')
}

function expectInvalidLinesRejected(report: Report, errors: readonly CompilerError[]): void {
  const rejected = new Set(errors.map(({ line }) => line - PRELUDE.length - 1))
  report.figure('invalid lines rejected', INVALID_LINES.filter((_, i) => rejected.has(i)).length)
  for (const [i, line] of INVALID_LINES.entries()) report.expect(rejected.has(i), `the compiler accepts ${line}`)
  for (const { line, text } of errors) {
    report.expect(line > PRELUDE.length && line <= PRELUDE.length + INVALID_LINES.length, `line ${line}: ${text}`)
  }
}
