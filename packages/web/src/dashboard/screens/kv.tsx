import type { KvKeysResponse, KvValueResponse, SessionsResponse } from 'hearsay-agent'
import { Badge, Banner, Card, Details, Page } from '../../views/parts.tsx'
import { href } from '../../views/route.ts'
import { type Column, Table } from '../../views/table.tsx'
import { lookUp } from '../../views/status.ts'
import { request, usePoll } from '../api.ts'
import { Confirm } from './confirm.tsx'
import { KeyBrowser, pageQuery } from './key-browser.tsx'
import { KeyEditor, type KeyVersion } from './key-editor.tsx'
import { api } from './api-path.ts'
import { Loaded } from './loaded.tsx'
import { Value } from './value.tsx'

const BACKENDS = {
  gossip: 'Consul-compatible keys, replicated by gossip. The last write wins.',
  strong: 'Consul-compatible keys in the strong store. Changes use check-and-set.',
}
const MAX_LOCKS = 5

/** The keys, sessions and locks of the Consul-compatible API. */
export function Kv() {
  const keys = usePoll<KvKeysResponse>(api('kv/keys', pageQuery()), 3000)
  return (
    <Page title="KV" description={lookUp(BACKENDS, keys.data?.backend ?? '') ?? 'Consul-compatible keys.'}>
      {keys.data?.isComplete === false && (
        <Banner tone="warn">This agent is still receiving the keys of its peers, so some may be missing.</Banner>
      )}
      <KeyBrowser poll={keys}>{(key) => <Entry name={key} onChange={keys.refresh} />}</KeyBrowser>
      <Sessions />
    </Page>
  )
}

function Entry({ name: key, onChange }: { name: string; onChange: () => void }) {
  const poll = usePoll<KvValueResponse>(api('kv', { key }), 3000)
  const describe = ({ value, flags, modifyIndex, session }: KvValueResponse): KeyVersion => {
    const cas = modifyIndex ?? undefined
    const guard =
      cas === undefined
        ? 'Without a strong store there is no check-and-set, so this can replace a write that has not reached this agent yet.'
        : 'This fails if another client has changed the key meanwhile.'
    return {
      id: JSON.stringify([value, flags, cas]),
      values: value ? [value] : [],
      warning: session === null ? guard : `${guard} A session holds a lock on this key.`,
      save: (payload) => request(api('kv'), { method: 'PUT', body: { key, payload, flags, cas } }),
      remove: () => request(api('kv', { key, cas }), { method: 'DELETE' }),
    }
  }
  return (
    <Loaded poll={poll}>
      {({ value, flags, modifyIndex, session }) => (
        <KeyEditor scope="kv" name={key} poll={poll} describe={describe} onChange={onChange}>
          {value && <Value label="Value" value={value} />}
          <Details
            items={{
              Flags: flags,
              'Modify index': modifyIndex ?? undefined,
              'Locked by session': session === null ? undefined : <span class="mono">{session}</span>,
            }}
          />
        </KeyEditor>
      )}
    </Loaded>
  )
}

function Sessions() {
  const poll = usePoll<SessionsResponse>(api('kv/sessions'), 3000)
  const end = (id: string) => request(api('kv/session', { id }), { method: 'DELETE' }).then(poll.refresh)
  const columns: Column<SessionsResponse['sessions'][number]>[] = [
    {
      label: 'Session',
      value: ({ id, name }) => `${name} ${id}`,
      render: ({ id, name }) => (
        <>
          {name}
          <span class="mono note output">{id}</span>
        </>
      ),
    },
    {
      label: 'State',
      render: ({ isValid }) => <Badge tone={isValid ? 'ok' : 'muted'}>{isValid ? 'valid' : 'ended'}</Badge>,
    },
    { label: 'Node', value: ({ node }) => node },
    { label: 'TTL', value: ({ ttl }) => ttl || 'None' },
    {
      label: 'Locks',
      value: ({ locks }) => locks.join(' '),
      render: ({ locks }) =>
        locks.length === 0 ? (
          'None'
        ) : (
          <span class="row">
            {locks.slice(0, MAX_LOCKS).map((key) => (
              <a href={href(['kv'], { ...pageQuery(), key })}>{key}</a>
            ))}
            {locks.length > MAX_LOCKS && `and ${locks.length - MAX_LOCKS} more`}
          </span>
        ),
    },
    {
      label: 'Actions',
      render: ({ id, name }) => (
        <Confirm label="End session" class="danger" question={`End the session ${name || id}?`} action={() => end(id)}>
          Its locks are released, or their keys deleted, although its client may still be working.
        </Confirm>
      ),
    },
  ]
  return (
    <Card title="Sessions and locks">
      <Loaded poll={poll}>
        {({ backend, sessions, isTruncated }) => (
          <>
            {isTruncated && <Banner tone="info">There are more sessions or locks than this list can show.</Banner>}
            <Table
              label="Sessions"
              rows={sessions}
              columns={columns}
              rowKey={({ id }) => id}
              filter={sessions.length > 10}
              empty={
                backend === 'strong' ? (
                  <>
                    No client has a session. <code>hearsay lock</code> creates one.
                  </>
                ) : (
                  <>
                    Sessions and locks need a strong store. Start all agents with <code>--strong-store</code>.
                  </>
                )
              }
            />
          </>
        )}
      </Loaded>
    </Card>
  )
}
