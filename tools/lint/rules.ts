import { importRules } from './import-rules.ts'
import { layoutRules } from './layout-rules.ts'
import { lexicalRules } from './lexical-rules.ts'
import { programRules } from './program-rules.ts'
import { regexRule } from './regex-rule.ts'
import type { Rule } from './rule.ts'

/** The rules that read the source files. */
export const sourceRules: readonly Rule[] = [...importRules, ...lexicalRules, ...layoutRules, regexRule]

/** All rules, including those that run the compiler, the formatter and oxlint. */
export const allRules: readonly Rule[] = [...sourceRules, ...programRules]
