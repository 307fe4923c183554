import { Argument, Command } from 'commander'
import { collectCompletions } from '../completion/completions.ts'
import { completionScript, type Shell, SHELLS } from '../completion/scripts.ts'
import { examples } from '../help.ts'

/** `hearsay completion`. @param loadProgram - Returns the program with all of its commands. */
export function completionCommand(loadProgram: () => Promise<Command>): Command {
  const command = new Command('completion')
    .description('print a shell completion script for commands, flags and member names')
    .addArgument(new Argument('<SHELL>', 'the shell to generate the script for').choices(SHELLS))
    .action(async (shell: Shell) => {
      process.stdout.write(completionScript(shell, collectCompletions(await loadProgram())))
    })
  return examples(command, [
    'source <(hearsay completion bash)         add this line to ~/.bashrc to make it permanent',
    'source <(hearsay completion zsh)',
    'hearsay completion fish | source',
  ])
}
