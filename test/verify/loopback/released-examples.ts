import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { compile } from '../../compatibility/types/compile.ts'
import { type Block, blocksOf, moduleOf, treatmentOf } from '../../docs/blocks.ts'
import { firstMissing } from '../../docs/extract.ts'
import { git } from '../../support/git.ts'
import { builtScript, PROJECT } from '../../support/project.ts'
import { runProgram } from '../../support/run-program.ts'
import type { Check, Report } from '../check.ts'

/** The first release, 0.6.0. */
const RELEASE = '59d38b2c'
const USER_PAGE = /^(?:docs\/(?!decisions|internals).*|(?:packages\/\w+\/|examples\/.*|deploy\/)?README)\.md$/
const PACKAGE_IMPORT = /^import [^']* from 'hearsay[^']*'/gm
const CONCURRENT_EXAMPLES = 3

/** Tests the promise that a program which follows a release's documentation keeps working. */
export const check: Check = {
  name: 'released-examples',
  title: 'the examples in the documentation of the first release compile with today’s packages, and print the same',
  async run(_size, report, signal) {
    const files = await git('ls-tree', '-r', '--name-only', RELEASE)
    if (files === undefined) return report.skip(`the history lacks commit ${RELEASE}; run "git fetch --unshallow"`)
    const blocks: Block[] = []
    for (const page of files.split('\n').filter((file) => USER_PAGE.test(file)))
      blocks.push(...blocksOf(page, await released(page)).filter(({ language }) => /^[jt]s$/.test(language)))
    await compileAll(blocks, report)
    await runAll(
      blocks.filter(({ mark }) => mark === 'run'),
      report,
      signal,
    )
  },
}

async function released(path: string): Promise<string> {
  const text = await git('show', `${RELEASE}:${path}`)
  if (text === undefined) throw new Error(`cannot read ${path} of commit ${RELEASE}`)
  return text
}

/** Whether a block compiles without other files. Of the other blocks, only the imports from hearsay are compiled. */
function standsAlone(block: Block): boolean {
  return block.mark === 'run' || (treatmentOf(block) === 'excerpt' && !block.code.includes("from '."))
}

async function compileAll(blocks: readonly Block[], report: Report): Promise<void> {
  const [, globals = ''] = /const GLOBALS = `([^`]*)`/.exec(await released('test/docs/blocks.slow.test.ts')) ?? []
  const programs = blocks.map((block, i) => [
    `block-${i}`,
    standsAlone(block) ? moduleOf(block) : (block.code.match(PACKAGE_IMPORT) ?? []).join('\n'),
  ])
  const errors = await compile(
    PROJECT,
    { ...Object.fromEntries(programs), globals, invalid: 'node.topic(1)' },
    { paths: {} }, // the built declarations, instead of the sources
  )
  for (const [i, { page, line }] of blocks.entries())
    for (const { text } of errors.get(`block-${i}`) ?? []) report.expect(false, `${page}:${line}: ${text}`)
  for (const { text } of errors.get('globals') ?? []) report.expect(false, `the excerpts’ variables: ${text}`)
  report.expect(errors.get('invalid')?.length === 1, 'the compiler accepts a wrong argument')
  report.figure('blocks compiled', blocks.filter(standsAlone).length)
  report.figure('blocks of which the imports were compiled', blocks.filter((block) => !standsAlone(block)).length)
}

async function runAll(examples: readonly Block[], report: Report, signal: AbortSignal): Promise<void> {
  const folder = mkdtempSync(builtScript('released-')) // in the repository, so that `hearsay` is the built package
  const queue = examples.entries()
  const work = async (): Promise<void> => {
    for (const [i, { page, line, code, output }] of queue) {
      report.progress(`${page}:${line}`)
      const file = join(folder, `${i}.ts`)
      writeFileSync(file, code)
      const { code: status, stdout, stderr } = await runProgram(process.execPath, [file], { cwd: folder, signal })
      report.expect(status === 0 && stderr === '', `${page}:${line} exits with ${status}:\n${stderr}`)
      const missing = firstMissing(output, stdout.split('\n'))
      report.expect(missing === undefined, `${page}:${line} does not print "${missing}", but:\n${stdout}`)
    }
  }
  try {
    await Promise.all(Array.from({ length: CONCURRENT_EXAMPLES }, work))
  } finally {
    rmSync(folder, { recursive: true })
  }
  report.figure('examples run', examples.length)
  report.figure('lines of output compared', examples.flatMap(({ output }) => output).length)
  report.expect(examples.length > 0, 'no example was found')
}
