import { describe, expect, it } from 'vitest'
import {
  commonRule,
  cyclesRule,
  featuresRule,
  packagesRule,
  publicRule,
  ranksRule,
  studiesRule,
} from './lint/import-rules.ts'
import { namesRule, portabilityRule, testsRule, typedScriptsRule } from './lint/layout-rules.ts'
import {
  anyRule,
  arithmeticRule,
  assemblyRule,
  docstringRule,
  hostRule,
  packedLinesRule,
  purityRule,
  realTimeRule,
  skippedTestsRule,
  suppressionRule,
} from './lint/lexical-rules.ts'
import { mask } from './lint/mask.ts'
import { parseFindings } from './lint/program-rules.ts'
import { type Finding, createProject } from './lint/project.ts'
import { regexRule } from './lint/regex-rule.ts'
import type { Rule } from './lint/rule.ts'
import { sourceRules } from './lint/rules.ts'
import { testRules } from './lint/test-rules.ts'

testRules(sourceRules)

/** For each rule, files that it must flag and similar files that it must allow. */
const cases: readonly { rule: Rule; caught: Record<string, string>; allowed: Record<string, string> }[] = [
  {
    rule: ranksRule,
    caught: {
      'packages/common/src/a.ts': "import { b } from './io/b.ts'",
      'packages/hearsay/src/features/a/protocol/a.ts': "import type { B } from '../../b/protocol/b.ts'",
      'packages/hearsay/src/features/a/protocol/b.ts': "import type { B } from '../index.ts'",
      'packages/hearsay/src/sim/a.ts': "export * from '../membership/swim/swim.ts'",
      'packages/hearsay/src/core/a.ts': "type A = import('../node/api.ts').Member",
      'packages/hearsay/src/node/a.ts': "import '../../tools/lint.ts'",
      'packages/agent/src/a.ts': "import '../../hearsay/src/core/b.ts'",
      'packages/hearsay/src/novelty/a.ts': '',
    },
    allowed: {
      'packages/hearsay/src/codec/a.ts': "import { b } from '../core/b.ts'",
      'packages/hearsay/src/membership/swim/a.ts': "import { b } from '../b.ts'",
      'packages/hearsay/src/testing/a.ts':
        "import { sim } from '../sim/sim.ts'\nimport { node } from '../node/node.ts'",
      'packages/common/src/a.ts': "// import { b } from '../core/b.ts'",
      'packages/common/src/a.test.ts': "import { b } from '../core/b.ts'",
      'packages/hearsay/src/index.ts': "export * from './node/api.ts'",
    },
  },
  {
    rule: featuresRule,
    caught: {
      'packages/hearsay/src/features/a/a.ts': "import '../b/b.ts'",
      'packages/hearsay/src/features/a/index.ts': "import '../b/protocol/index.ts'",
      'packages/hearsay/src/platform/a.ts': "import '../features/b/protocol/b.ts'",
    },
    allowed: {
      'packages/hearsay/src/features/a/a.ts': "import '../b/index.ts'\nimport './protocol/a.ts'",
      'packages/hearsay/src/index.ts': "export * from './features/b/b.ts'",
    },
  },
  {
    rule: publicRule,
    caught: {
      'packages/agent/src/a.ts': "import 'hearsay/unstable'",
      'packages/agent/src/b.ts': "await import('hearsay/unstable/node')",
      'packages/extras/src/a/index.ts': "import '../../../hearsay/src/node/plugin.ts'",
      'packages/extras/src/b/index.ts': "import 'hearsay/unstable/admin'",
    },
    allowed: {
      'packages/agent/src/a.ts': "import 'hearsay/unstable/admin'\nimport 'hearsay-common'",
      'packages/lab/src/cli/a.ts': "import 'hearsay/unstable'",
    },
  },
  {
    rule: commonRule,
    caught: {
      'packages/extras/src/a/a.ts': "import { checkOptions, shuffle } from 'hearsay-common'",
      'packages/extras/src/a/b.ts': "export type {\n  WaitOptions,\n} from 'hearsay-common/io'",
      'packages/extras/src/a/c.ts': "import * as common from 'hearsay-common'",
    },
    allowed: {
      'packages/extras/src/a/a.ts': "import { type BoundedMap, ln as log } from 'hearsay-common'",
      'packages/extras/src/a/b.ts': "import { ProtobufFields } from 'hearsay-common/protobuf'",
      'packages/agent/src/a.ts': "import { checkOptions } from 'hearsay-common'",
    },
  },
  {
    rule: studiesRule,
    caught: {
      'packages/lab/src/studies/a/app.ts': "import 'hearsay/unstable/node'\nimport '../../layers/b.ts'",
      'packages/lab/src/layers/b.ts': "import { Rng } from 'hearsay-common'",
    },
    allowed: {
      'packages/lab/src/studies/a/app.ts': "import 'hearsay/plugins'\nimport '../random.ts'",
      'packages/lab/src/studies/random.ts': "import { Rng } from 'hearsay-common'",
    },
  },
  {
    rule: cyclesRule,
    caught: {
      'packages/hearsay/src/core/a.ts': "import { b } from './b.ts'",
      'packages/hearsay/src/core/b.ts': "import type { c } from './deeper/c.ts'",
      'packages/hearsay/src/core/deeper/c.ts': "export { a } from '../a.ts'",
    },
    allowed: {
      'packages/hearsay/src/core/a.ts': "import { b } from './b.ts'\nimport { c } from './c.ts'",
      'packages/hearsay/src/core/b.ts': "import { c } from './c.ts'",
      'packages/hearsay/src/core/c.ts': "const text = `import { a } from './a.ts'`",
    },
  },
  {
    rule: packagesRule,
    caught: { 'packages/hearsay/src/core/a.ts': "import { createHash } from 'node:crypto'" },
    allowed: {
      'packages/hearsay/src/node/a.ts': "import { createHash } from 'node:crypto'",
      'packages/common/src/a.ts': "import '@noble/hashes/sha2.js'",
    },
  },
  {
    rule: purityRule,
    caught: {
      'packages/hearsay/src/sim/a.ts': 'const at = Date.now()',
      'packages/hearsay/src/sim/b.ts': 'export async function f() {}',
      'packages/hearsay/src/sim/c.ts': 'await f()',
      'packages/hearsay/src/sim/d.ts': 'return new Promise(f)',
      'packages/hearsay/src/sim/e.ts': 'setTimeout(f, 1)',
      'packages/hearsay/src/sim/f.ts': 'console.log(`${console}`)',
    },
    allowed: {
      'packages/hearsay/src/sim/a.ts': "// Date.now()\nconst text = 'await'\nconst rest = env.console",
      'packages/hearsay/src/sim/a.test.ts': 'await f()',
      'packages/hearsay/src/node/a.ts': 'await f()',
    },
  },
  {
    rule: realTimeRule,
    caught: {
      'packages/hearsay/src/platform/a.ts': 'setTimeout(f, 1)',
      'packages/hearsay/src/adapters/a/a.ts': "import { sleep } from 'hearsay-common/node'\nperformance.now()",
    },
    allowed: {
      'packages/hearsay/src/platform/a.ts': "import { setTimeout } from 'hearsay-common/node'\nsetTimeout(f, 1)",
      'packages/hearsay/src/platform/b.ts': 'socket.setTimeout(1)',
      'packages/agent/src/a.ts': 'setTimeout(f, 1)',
    },
  },
  {
    rule: hostRule,
    caught: {
      'packages/hearsay/src/node/a.ts': "import { readFileSync } from 'node:fs'",
      'packages/hearsay/src/features/a/a.ts': 'const at = Date.now()',
      'packages/hearsay/src/features/a/b.ts': 'const at = new Date()',
      'packages/hearsay/src/features/a/c.ts': 'const at = Date(0)',
      'packages/hearsay/src/transport/a.ts': 'setTimeout(f, 1)',
      'packages/hearsay/src/testing/a.ts': 'Buffer.from(text)',
    },
    allowed: {
      'packages/hearsay/src/platform/a.ts': "import { readFileSync } from 'node:fs'\nsetTimeout(f, 1)",
      'packages/hearsay/src/features/a/a.ts': 'await f()\nhost.setTimeout(f, 1)',
      'packages/hearsay/src/features/a/b.ts': 'new Date(ms)\nDate.prototype.getTime',
      'packages/hearsay/src/features/a/a.test.ts': 'Buffer.from(text)',
    },
  },
  {
    rule: arithmeticRule,
    caught: {
      'packages/lab/src/population/a.ts': 'Math.log(2) + Math.pow(2, 3)',
      'packages/hearsay/src/sim/a.ts': 'Math.random()',
      'packages/hearsay/src/sim/b.ts': 'a ** b',
    },
    allowed: {
      'packages/common/src/a.ts': 'Math.floor(2) + Math.sqrt(2) + Math.clz32(3)',
      'packages/lab/src/cli/a.ts': 'Math.log10(2)',
    },
  },
  {
    rule: anyRule,
    caught: {
      'packages/common/src/a.ts': 'let a: any',
      'test/b.ts': 'a as any',
      'tools/c.ts': 'Map<string, any>',
      'bench/d.ts': 'f(a: any[])',
    },
    allowed: { 'packages/common/src/a.ts': 'AbortSignal.any([])\nlet many: Company // : any' },
  },
  {
    rule: packedLinesRule,
    caught: {
      'packages/hearsay/src/a.ts': 'const [a, b] = [x, y[0]]',
      'packages/hearsay/src/b.ts': 'f({ ...{ a, b }, c })',
    },
    allowed: { 'packages/hearsay/src/a.ts': 'const [a, b] = [x, y].map(f)\nconst [c] = [...set]' },
  },
  {
    rule: suppressionRule,
    caught: {
      'packages/hearsay/src/a.ts': '// @ts-ignore',
      'test/b.ts': '/* oxlint-disable */',
      'tools/c.ts': '// @ts-expect-error',
    },
    allowed: { 'packages/hearsay/src/a.ts': "const text = '@ts-ignore'" },
  },
  {
    rule: skippedTestsRule,
    caught: {
      'packages/hearsay/src/a.test.ts': "it.skip('a', f)",
      'packages/hearsay/src/b.test.ts': 'describe.only(a)',
      'packages/hearsay/src/c.test.ts': 'it.todo(a)\nxit(a)',
      'packages/hearsay/src/d.test.ts': "describe.skipIf(a)('b', f)",
      'packages/hearsay/src/e.test.ts': "it.runIf(a)('b', f)",
    },
    allowed: {
      'packages/hearsay/src/a.test.ts': "it('a', (context) => context.skip('b'))\nsplit(b)\n// it.only",
      'packages/hearsay/src/a.ts': 'it.only(a)',
    },
  },
  {
    rule: docstringRule,
    caught: {
      'packages/hearsay/src/a.ts': 'export const a = 1',
      'packages/hearsay/src/b.ts': '// A remark.\nexport interface B {}',
      'packages/hearsay/src/c.ts': '/** Of something else. */\nlet x\nexport default class C {}',
      'packages/hearsay/src/d.ts': '/** D. */\nexport type D = 1; \nexport async function d() {}',
    },
    allowed: {
      'packages/hearsay/src/a.ts':
        "/** A. */\nexport const a = 1\nexport { b } from './b.ts'\nexport type * from './c.ts'",
      'packages/hearsay/src/b.ts': '/** Two ways. */\nexport function f(a: 1): void\nexport function f(a: 2): void',
      'test/c.ts': 'export const c = 1',
    },
  },
  {
    rule: assemblyRule,
    caught: {
      'packages/lab/src/experiments/a.ts': 'const sim = new Simulation({ seed: 1 })',
      'packages/hearsay/src/node/a.ts': 'const sim = new Simulation({ seed: 1 })',
      'packages/hearsay/src/testing/a.ts': 'const stack = new Stack(env)',
      'packages/hearsay/src/platform/a.ts': 'await startNode(host, plan)',
      'bench/a.ts': 'const stack = new Stack(env)',
    },
    allowed: {
      'packages/lab/src/layers/layer-cluster.ts': 'new Simulation(options); new Stack(env)',
      'packages/hearsay/src/testing/a.ts': 'new Simulation(options); startNode(host, plan)',
      'packages/hearsay/src/node/a.ts': 'export async function startNode(host) { new Stack(env) }',
      'packages/hearsay/src/platform/create-node.ts': 'return startNode(host, plan)',
      'packages/hearsay/src/sim/a.ts': '/** @example new Simulation({ seed: 1 }) */',
      'packages/hearsay/src/sim/a.test.ts': 'new Simulation({ seed: 1 })',
      'test/support/a.ts': 'new Stack(env)',
    },
  },
  {
    rule: regexRule,
    caught: {
      'packages/agent/src/a.ts': 'key.replace(/ (?= *$)/g, "")',
      'packages/agent/src/b.ts': 'const b = /^(a+)+$/',
      'packages/agent/src/c.ts': 'new RegExp(`^${name}a*a*$`)',
    },
    allowed: { 'packages/agent/src/a.ts': 'const a = /^a+$/ // not /a+$/', 'packages/agent/src/a.test.ts': '/a+$/' },
  },
  {
    rule: namesRule,
    caught: { 'packages/common/src/TimingWheel.ts': '', 'test/a_b.ts': '' },
    allowed: {
      'packages/common/src/timing-wheel.ts': '',
      'packages/common/src/ip.test.ts': '',
      'packages/common/src/v4.ts': '',
    },
  },
  {
    rule: testsRule,
    caught: { 'packages/common/src/io/a.ts': '' },
    allowed: { 'packages/common/src/io/a.ts': '', 'packages/common/src/io/a.test.ts': '' },
  },
  {
    rule: typedScriptsRule,
    caught: { 'tools/a.mjs': 'export {}\n', 'tools/setup/b.js': 'export {}\n// @ts-check\n' },
    allowed: { 'tools/a.mjs': '#!/usr/bin/env node\n// @ts-check\n', 'tools/run.mjs': '', 'site/a.mjs': '' },
  },
  {
    rule: portabilityRule,
    caught: {
      'README.md': `see ${['', 'work', 'main'].join('/')}`,
      'docs/a.md': `in ${['', 'home', 'jane', 'code'].join('/')}`,
      'package-lock.json': ['"resolved": "https', '//example.org/a.tgz"'].join(':'),
      'tools/a.mjs': ['registry', 'example', 'com'].join('.'),
    },
    allowed: { 'README.md': 'https://example.org/home and ./work/main', 'package-lock.json': '"version": "1.0.0"' },
  },
]

describe('a deliberate violation is caught', () => {
  for (const { rule, caught, allowed } of cases) {
    it(rule.name, async () => {
      const together = rule === cyclesRule
      const found = await rule.find(createProject(caught))
      const flagged = new Set(found.map((finding) => finding.file.replace(/\/io$/, '/io/a.ts')))
      if (together) expect(found).toHaveLength(1)
      else expect([...flagged].sort()).toEqual(Object.keys(caught).sort())
      expect(await rule.find(createProject(allowed))).toEqual([])
    })
  }

  it('for every rule that reads source files', () => {
    expect(cases.map((entry) => entry.rule.name).sort()).toEqual(sourceRules.map((rule) => rule.name).sort())
  })

  it('with its location, the problem and advice', () => {
    const [finding] = ranksRule.find(
      createProject({ 'packages/common/src/a.ts': "\n\nimport './io/b.ts'" }),
    ) as Finding[]
    expect(finding).toMatchObject({
      file: 'packages/common/src/a.ts',
      line: 3,
      problem: 'common (rank 0) imports common/io (rank 4)',
    })
    expect(finding?.advice).not.toBe('')
  })
})

describe('mask', () => {
  const code = (text: string): string => mask(text).code

  it('blanks strings and comments and keeps every position', () => {
    const text = 'a("b\\"c") // d\n/* e\n f */ g'
    expect(code(text)).toBe('a("    ")     \n    \n      g')
  })

  it('keeps the code inside templates', () => {
    expect(code('`a ${b + `c ${d}`} e` + f')).toBe('`  ${b + `  ${d}`}  ` + f')
    expect(code('`${{ a: 1 }}b`')).toBe('`${{ a: 1 }} `')
  })

  it('distinguishes a regular expression from a division', () => {
    expect(code('a = /[/"]b/.test(c)')).toBe('a = /     /.test(c)')
    expect(code('a / b / c')).toBe('a / b / c')
    expect(code('return /b"/')).toBe('return /  /')
    expect(code('(a) / 2 // "')).toBe('(a) / 2     ')
  })

  it('ends an unterminated string at the end of the line', () => {
    expect(code("it's\nawait f()")).toBe("it' \nawait f()")
  })

  it('returns the comments with their positions', () => {
    expect(mask('a /** b */\n// c').comments).toEqual([
      { start: 2, text: '/** b */' },
      { start: 11, text: '// c' },
    ])
  })
})

describe('the output of a tool', () => {
  it('is parsed into findings with locations', () => {
    const output =
      'src/a.ts(3,5): error TS1: bad\nsrc/b.ts:4:1: worse\n::error title=format,file=src/c.ts,line=1,col=2::worst'
    const findings = parseFindings(output, 'program', 'fix it')
    expect(findings.map(({ file, line, problem }) => `${file} ${line} ${problem}`)).toEqual([
      'src/a.ts 3 error TS1: bad',
      'src/b.ts 4 worse',
      'src/c.ts 1 worst',
    ])
  })

  it('becomes a single finding if it has no location', () => {
    expect(parseFindings('all is lost', 'program', 'fix it')).toEqual([
      { file: 'program', line: 1, problem: 'all is lost', advice: 'fix it' },
    ])
  })
})
