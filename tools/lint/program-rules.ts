import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Finding, Project } from './project.ts'
import type { Rule } from './rule.ts'

/** Creates a rule that runs an installed tool and reports its output if it fails. */
function programRule(name: string, description: string, script: string, args: readonly string[], advice: string): Rule {
  return {
    name,
    description,
    async find(project: Project): Promise<Finding[]> {
      const path = join(project.root, 'node_modules', script)
      if (!existsSync(path))
        return [
          {
            file: script,
            line: 1,
            problem: 'the program is not installed',
            advice: 'run npm run lint, which installs it',
          },
        ]
      const { code, output } = await runScript(path, args, project.root)
      return code === 0 ? [] : parseFindings(output.replaceAll(`${project.root}/`, ''), script, advice)
    },
  }
}

const TSC = 'typescript/bin/tsc'

/** The rules that run an external tool, fastest first. */
export const programRules: readonly Rule[] = [
  programRule(
    'format',
    'every file is formatted',
    '@biomejs/biome/bin/biome',
    ['format', '--reporter=github'],
    'run npm run format',
  ),
  programRule(
    'lint',
    'oxlint reports nothing',
    'oxlint/bin/oxlint',
    ['--type-aware', '--deny-warnings', '--format=unix'],
    'fix it',
  ),
  programRule(
    'pure types',
    'the pure folders compile without the types of Node or the DOM',
    TSC,
    ['-p', 'tsconfig.pure.json', '--noEmit'],
    'fix it, or move the code to rank 4',
  ),
  programRule('types', 'the code for Node.js compiles', TSC, ['--noEmit'], 'fix it'),
  programRule(
    'script types',
    'the scripts with `// @ts-check` compile',
    TSC,
    ['-p', 'tools/tsconfig.scripts.json'],
    'fix it',
  ),
  programRule('web types', 'the pages and their tests compile', TSC, ['-p', 'packages/web'], 'fix it'),
  programRule(
    'openapi',
    'the OpenAPI document is up to date',
    '../.build/tools/openapi.js',
    ['--check'],
    'run npm run openapi',
  ),
  programRule(
    'api',
    'the API reports are up to date',
    '../.build/tools/api.js',
    ['--check'],
    'if that is intended, run npm run api',
  ),
  ...['hearsay', 'extras', 'agent', 'lab'].map((folder) =>
    programRule(
      'publint',
      `the exports of packages/${folder} are valid`,
      'publint/src/cli.js',
      [`packages/${folder}`, '--pack', 'false'],
      'fix package.json, or run npm run build',
    ),
  ),
]

/**
 * The location formats of the tools: "file:line: message", "file(line,column): message" and "::error …file=…,line=…".
 */
const LOCATION = [
  /^(?<file>[^\s:(]+\.\w+):(?<line>\d+):(?:\d+:)? (?:- )?(?<problem>.*)/,
  /^(?<file>[^\s:(]+\.\w+)\((?<line>\d+),\d+\): (?<problem>.*)/,
  /^::error .*?file=(?<file>[^,]+),line=(?<line>\d+).*?::(?<problem>.*)/,
]

/** Parses a tool's output into findings. If no line has a location, the whole output is one finding. */
export function parseFindings(output: string, program: string, advice: string): Finding[] {
  const findings: Finding[] = []
  for (const text of output.split('\n')) {
    const groups = LOCATION.map((pattern) => pattern.exec(text)?.groups).find((found) => found !== undefined)
    if (groups === undefined) continue
    findings.push({
      file: groups['file'] as string,
      line: Number(groups['line']),
      problem: groups['problem'] as string,
      advice,
    })
  }
  return findings.length > 0
    ? findings
    : [{ file: program, line: 1, problem: output.trim() || 'failed without output', advice }]
}

function runScript(path: string, args: readonly string[], cwd: string): Promise<{ code: number; output: string }> {
  return new Promise((resolve, reject) => {
    const env = { ...process.env, NO_COLOR: '1' }
    const child = spawn(process.execPath, [path, ...args], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] })
    let output = ''
    child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text))
    child.stderr.setEncoding('utf8').on('data', (text: string) => (output += text))
    child.once('error', reject)
    child.once('close', (code) => resolve({ code: code ?? 1, output }))
  })
}
