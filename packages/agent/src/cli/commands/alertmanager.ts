import { Command, Option } from 'commander'
import type { Silence } from '../../../../hearsay/src/node/alertmanager/alertmanager-api.ts'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { examples } from '../help.ts'
import { dateAndTime } from '../store/stored-cells.ts'

interface SilencesOptions extends ClientOptions {
  readonly status?: string
}

const STATUSES = ['active', 'pending', 'expired']

/** `hearsay alertmanager`. */
export function alertmanagerCommand(): Command {
  const command = new Command('alertmanager').description(
    'what the Alertmanagers have in common with whom the agent is in a cluster',
  )
  command.addCommand(silencesCommand())
  command.addCommand(alertsCommand())
  return examples(command, [
    'hearsay agent --dialect alertmanager --bind 127.0.0.1:9095 --join 127.0.0.1:9094',
    'hearsay alertmanager silences',
    'hearsay alertmanager alerts       what was notified last',
  ])
}

function silencesCommand(): Command {
  const command = new Command('silences')
    .description('the silences of the cluster, the last changed first')
    .addOption(new Option('--status <STATUS>', 'only silences of this status').choices(STATUSES))
    .action(printSilences)
  return examples(addClientOptions(command), [
    'hearsay alertmanager silences --status active',
    'hearsay alertmanager silences --json | jq -r .silences[].id',
  ])
}

function alertsCommand(): Command {
  const command = new Command('alerts')
    .description('the notification log: what was notified last of each group of alerts, the latest first')
    .action(printAlerts)
  return examples(addClientOptions(command), [
    'hearsay alertmanager alerts',
    'hearsay alertmanager alerts --json | jq .alerts[0]',
  ])
}

async function printSilences({ status: wanted, ...options }: SilencesOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const answer = await client.silences()
  const silences = answer.silences.filter(({ status }) => wanted === undefined || status === wanted)
  if (output.mode === 'json') return output.json({ ...answer, silences })
  const cells = silences.map((silence) => {
    const { id, status, endsAt, createdBy, comment } = silence
    return [id, status, describeMatchers(silence), dateAndTime(endsAt), createdBy, comment]
  })
  output.rows(['ID', 'STATUS', 'ALERTS', 'ENDS', 'BY', 'COMMENT'], cells)
}

async function printAlerts(options: ClientOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const answer = await client.alerts()
  if (output.mode === 'json') return output.json(answer)
  const cells = answer.alerts.map(({ receiver, group, notifiedAt, firing, resolved }) => {
    return [receiver, group, dateAndTime(notifiedAt), String(firing), String(resolved)]
  })
  output.rows(['RECEIVER', 'GROUP', 'NOTIFIED', 'FIRING', 'RESOLVED'], cells)
}

/** As amtool takes them: `alertname="Down" job=~"web.*"`. */
function describeMatchers({ matchers }: Silence): string {
  return matchers.map(({ name, operator, value }) => `${name}${operator}${JSON.stringify(value)}`).join(' ')
}
