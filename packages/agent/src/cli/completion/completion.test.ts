import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { runCli } from '../../../../../test/support/run-cli.ts'
import { runProgram } from '../../../../../test/support/run-program.ts'
import { type Shell, SHELLS } from './scripts.ts'

/** A member name that creates the file "run" if the shell evaluates it. */
const EVIL = '$(touch run)`touch run`'

/** For each shell, the code that prints the completions of a line followed by a space. */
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

/**
 * Returns a shell's completions for each line, with a fake `hearsay` that lists two members. Returns undefined if the
 * shell is not installed.
 */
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
    const completions = end.stdout.trimEnd().split('\n')
    expect(completions.slice(lines.length)).not.toContain('run') // created if the name was evaluated
    return completions.slice(0, lines.length).map((line) => line.split(' '))
  } finally {
    rmSync(folder, { recursive: true })
  }
}

describe('completion', () => {
  for (const shell of SHELLS) {
    it(`completes commands, flags, values and members in ${shell}, without evaluating member names`, async () => {
      const lines = ['hearsay', 'hearsay store', 'hearsay members --status', 'hearsay why', 'hearsay query x --node']
      const completions = await completed(shell, ...lines)
      if (shell === 'bash') expect(completions).toBeDefined()
      const [all, store, status, why, node] = completions ?? []
      if (completions === undefined) return // the shell is not installed
      expect(all).toEqual(expect.arrayContaining(['members', 'why', 'completion', '--help']))
      expect(store).toEqual(expect.arrayContaining(['get', 'diff', '--help']))
      expect(store).not.toContain('members')
      expect(status?.toSorted()).toEqual(['alive', 'failed', 'leaving', 'left', 'suspect'])
      expect(why).toEqual(expect.arrayContaining(['web-1', '--all-views']))
      expect(node).toContain('web-1')
      expect(node).not.toContain('--node')
    })
  }

  it('rejects an unsupported shell', async () => {
    expect((await runCli(['completion', 'cmd'])).code).toBe(2)
  })
})
