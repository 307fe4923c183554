import { Command } from 'commander'
import { deregisterCommand, maintCommand, registerCommand } from '../catalog/change-service.ts'
import { showCommand } from '../catalog/show-service.ts'
import { examples } from '../help.ts'

/** `hearsay service`. */
export function serviceCommand(): Command {
  const command = new Command('service')
    .description("list the instances of a service, or change this agent's services")
    .addCommand(showCommand(), { isDefault: true })
  for (const subcommand of [registerCommand(), deregisterCommand(), maintCommand()]) command.addCommand(subcommand)
  return examples(command, [
    'hearsay service web               list the instances of web',
    'hearsay service register web --port 8080 --check-http http://127.0.0.1:8080/health',
    'hearsay service maint web --reason "deploying v2"',
    'hearsay service deregister web',
  ])
}
