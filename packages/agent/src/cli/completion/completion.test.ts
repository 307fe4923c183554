import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { runCli } from '../../../../../test/support/run-cli.ts'
import { runProgram } from '../../../../../test/support/run-program.ts'
import { type Shell, SHELLS } from './scripts.ts'

/** A name that no shell may run. */
const EVIL = '$(touch run)`touch run`'

/** What a shell is told so that it prints what it would offer after a line, which ends with a space. */
const DRIVERS: Readonly<Record<Shell, { readonly flags: readonly string[]; readonly ask: (line: string) => string }>> =
  {
    bash: {
      flags: ['--norc'],
      ask: (line) =>
        `COMP_WORDS=(${line} ''); COMP_CWORD=$((\${#COMP_WORDS[@]} - 1)); _hearsay; echo "\${COMPREPLY[*]}"`,
    },
    zsh: {
      flags: ['-f'],
      ask: (line) =>
        `compadd() { shift; print -r -- "\${(j: :)@}" }; _files() { print }; words=(${line} ''); CURRENT=\${#words}; _hearsay`,
    },
    fish: { flags: ['--no-config'], ask: (line) => `echo (complete -C '${line} ' | string join ' ')` },
  }

/** What a shell offers after each of the lines, with an agent that knows two members; undefined if it is not installed. */
async function completed(shell: Shell, ...lines: readonly string[]): Promise<readonly string[][] | undefined> {
  const { flags, ask } = DRIVERS[shell]
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-completion-'))
  try {
    writeFileSync(join(folder, 'script'), (await runCli(['completion', shell])).stdout)
    writeFileSync(join(folder, 'hearsay'), `#!/bin/sh\nprintf '%s\\taddress\\n' web-1 '${EVIL}'\n`)
    chmodSync(join(folder, 'hearsay'), 0o755)
    const before = shell === 'zsh' ? ['compdef() { : }'] : []
    const program = [...before, '. ./script', ...lines.map(ask), 'ls'].join('\n')
    const env = { PATH: `${folder}${delimiter}${process.env['PATH']}`, HOME: folder }
    const end = await runProgram(shell, [...flags, '-c', program], { cwd: folder, env }).catch(() => undefined)
    if (end === undefined) return undefined
    const answers = end.stdout.trimEnd().split('\n')
    expect(answers.slice(lines.length)).not.toContain('run') // which is what the name would have made
    return answers.slice(0, lines.length).map((answer) => answer.split(' '))
  } finally {
    rmSync(folder, { recursive: true })
  }
}

describe('completion', () => {
  for (const shell of SHELLS) {
    it(`offers commands, flags, their values and members in ${shell}, and runs nothing that a member is called`, async () => {
      const lines = ['hearsay', 'hearsay store', 'hearsay members --status', 'hearsay why', 'hearsay query x --node']
      const answers = await completed(shell, ...lines)
      if (shell === 'bash') expect(answers).toBeDefined()
      const [all, store, status, why, node] = answers ?? []
      if (answers === undefined) return // the shell is not installed
      expect(all).toEqual(expect.arrayContaining(['members', 'why', 'completion', '--help']))
      expect(store).toEqual(expect.arrayContaining(['get', 'diff', '--help']))
      expect(store).not.toContain('members')
      expect(status?.toSorted()).toEqual(['alive', 'failed', 'leaving', 'left', 'suspect'])
      expect(why).toEqual(expect.arrayContaining(['web-1', '--all-views']))
      expect(node).toContain('web-1')
      expect(node).not.toContain('--node')
    })
  }

  it('is there for no other shell', async () => {
    expect((await runCli(['completion', 'cmd'])).code).toBe(2)
  })
})
