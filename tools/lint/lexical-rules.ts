import { type Finding, lineOf, type Project, type Source } from './project.ts'
import { FIRST_IMPURE_RANK, PORTABLE, rankOf } from './ranks.ts'
import type { Rule } from './rule.ts'

const IMPURE =
  /(?<![.\w$])(?:Date|async|await|Promise|setTimeout|setInterval|setImmediate|queueMicrotask|console|performance)(?![\w$])(?!\??\s*:)/g
/** ECMAScript leaves the precision of these functions to the engine, so a replay on another engine could diverge. */
const APPROXIMATE =
  /(?<![\w$])Math\s*\.\s*(?:random|log|log2|log10|log1p|exp|expm1|pow|sin|cos|tan|asin|acos|atan|atan2|sinh|cosh|tanh|cbrt|hypot)(?![\w$])/g
/** `new Date(ms)` and `Date.prototype` are allowed, because they do not read the clock. */
const NODE_GLOBAL =
  /(?<![.\w$#])(?:(?:Buffer|performance|console)(?=\s*[.(])|Date(?=\s*(?:\.(?!prototype\b)|\(\s*\)))|(?<!new )Date(?=\s*\()|process\.(?:env|nextTick|hrtime|platform|on|cwd)\b|(?:setTimeout|setInterval|setImmediate)(?=\()(?![^\n]*[{}]$)|Math\.random)/gm
const FAKEABLE =
  /(?<!override )(?<![.\w$#])(?:(?:set|clear)(?:Timeout|Interval|Immediate)|queueMicrotask|performance|process\.nextTick)(?![\w$])/g
const REAL_TIME_IMPORT = /^import \{([^}]*)\} from 'hearsay-common\/node'/gm
const POWER = /\*\*/g
const PACKED_LINE = /\b(?:const|let) \[[\w, ]+\] = \[(?!\.\.\.).*(?<!\.map\(.*)\]$|\.\.\.\{/gm
const ANY = /(?:(?::|<|,|\||&|=>)\s*|\bas\s+)any(?=\s*(?:[;,)>\]}=|&[]|$))/gm
const SUPPRESSION = /@ts-(?:ignore|expect-error|nocheck)|\b(?:oxlint|eslint)-disable|\bbiome-ignore/g
const SKIPPED_TEST =
  /(?<![.\w$])(?:(?:it|test|describe|suite|bench)\s*\.\s*(?:skip|skipIf|runIf|only|todo)|(?:x|f)(?:it|describe))\s*(?=[(.])/g
const EXPORT =
  /^export\s+(?:declare\s+)?(?:default\s+)?(?:abstract\s+)?(?:async\s+)?(?:const|let|function\*?|class|interface|type|enum)\s+([\w$]+)/gm

const LAYER_CLUSTER = 'packages/lab/src/layers/layer-cluster.ts'

/** Pure code does not read the clock, wait or log. */
export const purityRule: Rule = {
  name: 'purity',
  description: 'pure code uses no clock, timer, promise or console',
  find: (project) =>
    pure(project).flatMap((source) =>
      hits(source, IMPURE, (label) => `pure code uses ${label}`, 'use Env, or move it to rank 4'),
    ),
}

/** The kernel and the plugins get their clock, timers, randomness and I/O from the host. */
export const hostRule: Rule = {
  name: 'host',
  description: 'the kernel, the transport, the plugins and the virtual cluster use nothing from Node.js',
  find: (project) =>
    project.sources
      .filter((source) => !source.isTest && PORTABLE.test(source.path))
      .flatMap((source) => [
        ...hits(source, NODE_GLOBAL, (label) => `portable code uses ${label}`, 'use the Host'),
        ...source.imports
          .filter(({ specifier }) => specifier.startsWith('node:'))
          .map(({ specifier, line }) => ({
            file: source.path,
            line,
            problem: `portable code imports "${specifier}"`,
            advice: 'use the Host, or move the code to platform/',
          })),
      ]),
}

/**
 * A test framework can replace the global timers at any time, which must not affect a running node. The adapter for
 * socket.io is exempt, because its timeouts must agree with socket.io's own.
 */
export const realTimeRule: Rule = {
  name: 'real time',
  description: 'the platform and the adapters use no timer that a test framework can fake',
  find: (project) =>
    project.sources
      .filter(
        ({ isTest, path }) => !isTest && /^packages\/hearsay\/src\/(?:platform|adapters)\/(?!socket-io)/.test(path),
      )
      .flatMap((source) => {
        const advice = 'import it from hearsay-common/node'
        const imported = [...source.text.matchAll(REAL_TIME_IMPORT)].flatMap(([, names = '']) => names.split(/\W+/))
        return hits(source, FAKEABLE, (label) => label, advice)
          .filter(({ problem }) => !imported.includes(problem))
          .map((finding) => ({ ...finding, problem: `fake timers replace ${finding.problem}` }))
      }),
}

/** Keeps simulations deterministic across JavaScript engines. */
export const arithmeticRule: Rule = {
  name: 'arithmetic',
  description: 'pure code uses no Math function whose result depends on the engine',
  find: (project) =>
    pure(project).flatMap((source) => [
      ...hits(
        source,
        APPROXIMATE,
        (label) => `${label} differs between engines`,
        'use Env.random, or the portable functions in base/',
      ),
      ...hits(
        source,
        POWER,
        () => 'a power differs between engines',
        'multiply, or use the portable functions in base/',
      ),
    ]),
}

/** Forbids literals that are built only to be taken apart again. */
export const packedLinesRule: Rule = {
  name: 'packed lines',
  description: 'no array or object literal serves only to put several declarations or properties on one line',
  find: (project) =>
    project.sources
      .filter((source) => source.path.startsWith('packages/') && !source.isTest)
      .flatMap((source) => hits(source, PACKED_LINE, () => 'a literal that only saves lines', 'write one per line')),
}

/** Forbids the `any` type. */
export const anyRule: Rule = {
  name: 'any',
  description: 'the type any is not used',
  find: (project) =>
    project.sources.flatMap((source) =>
      hits(source, ANY, () => 'use of the type any', 'use a specific type, or unknown'),
    ),
}

/** Forbids comments that silence a tool. */
export const suppressionRule: Rule = {
  name: 'suppression',
  description: 'no comment disables the compiler, the linter or the formatter',
  find: (project) => project.sources.flatMap(suppressions),
}

/** Forbids skipped and focused tests. */
export const skippedTestsRule: Rule = {
  name: 'skipped tests',
  description: 'no test is skipped, focused or marked as to-do',
  find: (project) => {
    const tests = project.sources.filter((source) => source.isTest)
    return tests.flatMap((source) =>
      hits(source, SKIPPED_TEST, (label) => `${label.trim()} in a test`, 'let it run, or remove it'),
    )
  },
}

/** Requires a docstring on every export. */
export const docstringRule: Rule = {
  name: 'docstrings',
  description: 'every export of a package’s source file has a docstring',
  find: (project) =>
    project.sources.filter((source) => source.path.startsWith('packages/') && !source.isTest).flatMap(undocumented),
}

/** The calls that assemble a node or a simulation, and the only places that may contain each. */
const ASSEMBLY = [
  { call: /\bnew\s+Simulation\s*\(/g, places: [LAYER_CLUSTER, 'packages/hearsay/src/testing/'] },
  { call: /\bnew\s+Stack\s*\(/g, places: [LAYER_CLUSTER, 'packages/hearsay/src/node/'] },
  {
    call: /(?<![.\w$]|function\s)startNode\s*\(/g,
    places: ['packages/hearsay/src/platform/create-node.ts', 'packages/hearsay/src/testing/'],
  },
]

/** Keeps simulations from drifting away from the node that users run. */
export const assemblyRule: Rule = {
  name: 'assembly',
  description: 'outside tests, one place assembles a node and one helper assembles layer-level simulations',
  find: (project) =>
    project.sources
      .filter((source) => !source.isTest && !source.path.startsWith('test/'))
      .flatMap((source) =>
        ASSEMBLY.filter(({ places }) => !places.some((place) => source.path.startsWith(place))).flatMap(
          ({ call, places }) =>
            hits(
              source,
              call,
              (label) => `${label}) is allowed only in ${places.join(' and ')}`,
              'use createNode, virtualNetwork or the lab’s LayerCluster',
            ),
        ),
      ),
}

export const lexicalRules: readonly Rule[] = [
  purityRule,
  hostRule,
  realTimeRule,
  arithmeticRule,
  packedLinesRule,
  anyRule,
  suppressionRule,
  skippedTestsRule,
  docstringRule,
  assemblyRule,
]

function pure(project: Project): Source[] {
  return project.sources.filter(
    (source) => !source.isTest && (rankOf(source.path) ?? FIRST_IMPURE_RANK) < FIRST_IMPURE_RANK,
  )
}

function hits(source: Source, pattern: RegExp, problem: (match: string) => string, advice: string): Finding[] {
  return [...source.code.matchAll(pattern)].map((match) => ({
    file: source.path,
    line: lineOf(source.text, match.index),
    problem: problem(match[0]),
    advice,
  }))
}

function suppressions(source: Source): Finding[] {
  return source.comments.flatMap((comment) =>
    [...comment.text.matchAll(SUPPRESSION)].map((match) => ({
      file: source.path,
      line: lineOf(source.text, comment.start + match.index),
      problem: `a comment contains ${match[0]}`,
      advice: 'fix what the tool reports',
    })),
  )
}

function undocumented(source: Source): Finding[] {
  const docEnds = new Set(
    source.comments.filter(({ text }) => text.startsWith('/**')).map(({ start, text }) => start + text.length),
  )
  const seen = new Set<string>()
  const findings: Finding[] = []
  for (const match of source.code.matchAll(EXPORT)) {
    const name = match[1] as string
    const documented = docEnds.has(source.text.slice(0, match.index).trimEnd().length)
    if (!documented && !seen.has(name)) {
      const advice = 'add a /** … */ comment above it'
      findings.push({
        file: source.path,
        line: lineOf(source.text, match.index),
        problem: `${name} is exported without a docstring`,
        advice,
      })
    }
    seen.add(name)
  }
  return findings
}
