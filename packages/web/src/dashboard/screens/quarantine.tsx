import type { ReputationResponse } from 'hearsay-agent'
import { useId, useState } from 'preact/hooks'
import { count, number, shorten, timeOfDay } from '../../views/format.ts'
import { Badge, Banner, Card, Field, Meter } from '../../views/parts.tsx'
import { href } from '../../views/route.ts'
import { type Column, Table } from '../../views/table.tsx'
import { cluster, request, usePoll } from '../api.ts'
import { Confirm } from './confirm.tsx'
import { api } from './api-path.ts'
import { Loaded } from './loaded.tsx'

const ACTIONS = {
  add: [
    'Quarantine',
    'For one hour, this agent exchanges no application traffic with the member. Other members are not affected.',
  ],
  release: ['Release', 'This agent accepts the member’s traffic again, and forgets its scores.'],
  exempt: ['Exempt', 'This agent releases the member, and ignores its scores and proofs until the agent stops.'],
  unexempt: ['End exemption', 'Scores and proofs can quarantine the member again.'],
} as const

/** A screen listing the members that the agent has quarantined, scored or exempted. */
export function Quarantine() {
  const poll = usePoll<ReputationResponse>(api('quarantine'), 1000)
  const [typed, setTyped] = useState('')
  const listId = useId()
  const others = cluster.value?.members.filter(({ self }) => !self) ?? []
  const button = (action: keyof typeof ACTIONS, name: string, disabled = false) => {
    const [label, effect] = ACTIONS[action]
    const run = () => request(api('quarantine'), { body: { action, name } }).then(poll.refresh)
    return (
      <Confirm key={action} label={label} question={`${label}: ${name}?`} action={run} disabled={disabled}>
        {effect}
      </Confirm>
    )
  }
  const isMember = others.some(({ name }) => name === typed)
  return (
    <Card
      title="Quarantine"
      description={
        poll.data &&
        `Each rejected message raises its sender’s score, and ${number(poll.data.threshold)} points lead to quarantine. ${poll.data.limit === 0 ? 'This cluster is too small for automatic quarantines.' : `Scores can quarantine at most ${count(poll.data.limit, 'member')}.`}`
      }
    >
      <Loaded poll={poll}>
        {({ quarantined, scores, threshold, exempt, quarantinedBy }) => {
          const names = new Set([...quarantined.map(({ name }) => name), ...scores.map(({ name }) => name), ...exempt])
          const rows = [...names].map((name) => ({
            name,
            record: quarantined.find((one) => one.name === name),
            score: scores.find((one) => one.name === name), // the highest
            isExempt: exempt.includes(name),
          }))
          const columns: Column<(typeof rows)[number]>[] = [
            {
              label: 'Member',
              value: ({ name }) => name,
              render: ({ name }) => <a href={href(['members', name])}>{name}</a>,
            },
            {
              label: 'State',
              render: ({ record, isExempt }) =>
                record ? (
                  <Badge tone="bad">quarantined</Badge>
                ) : (
                  <Badge tone={isExempt ? 'info' : 'warn'}>{isExempt ? 'exempt' : 'scored'}</Badge>
                ),
            },
            {
              label: 'Score',
              value: ({ score }) => score?.score,
              render: ({ score }) =>
                score && (
                  <span class="gauge">
                    <Meter fraction={score.score / threshold} tone="warn" />
                    {number(score.score)} of {number(threshold)} points
                  </span>
                ),
            },
            {
              label: 'Details',
              render: ({ record, score }) => (
                <span class="narrow">
                  {record
                    ? `Until ${timeOfDay(record.endsAt)}: ${record.reason}`
                    : score &&
                      `${count(score.rejected, 'message')} rejected and ${number(score.accepted)} accepted in ${score.scope === '*' ? 'all scopes' : score.scope}`}
                </span>
              ),
            },
            {
              label: 'Actions',
              render: ({ name, record, isExempt }) => (
                <div class="row">
                  {button(record ? 'release' : 'add', name)}
                  {button(isExempt ? 'unexempt' : 'exempt', name)}
                </div>
              ),
            },
          ]
          return (
            <>
              {quarantinedBy.length > 0 && (
                <Banner tone="bad" title={`This agent is quarantined by ${shorten(quarantinedBy.join(', '), 200)}.`}>
                  Fix the cause, and then release it there.
                </Banner>
              )}
              <Table
                label="Quarantine"
                rows={rows}
                columns={columns}
                rowKey={({ name }) => name}
                pageSize={10}
                empty="No member is quarantined, scored or exempt."
              />
            </>
          )
        }}
      </Loaded>
      <div class="row">
        <Field label="Member">
          <input list={listId} value={typed} onInput={({ currentTarget }) => setTyped(currentTarget.value)} />
        </Field>
        <datalist id={listId}>
          {others
            .filter(({ name }) => name.includes(typed))
            .slice(0, 50)
            .map(({ name }) => (
              <option value={name} />
            ))}
        </datalist>
        {button('add', typed, !isMember)}
        {button('exempt', typed, !isMember)}
      </div>
    </Card>
  )
}
