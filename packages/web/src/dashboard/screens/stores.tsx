import type { CodecName } from 'hearsay'
import type {
  ClusterStoresResponse,
  KeyPageResponse,
  KeyRow,
  StoreLine,
  StoresResponse,
  StoreValueResponse,
} from 'hearsay-agent'
import { bytes, count, duration, number, shorten } from '../../views/format.ts'
import { Badge, Banner, Card, Details, Page, Stat, Stats } from '../../views/parts.tsx'
import { href, route } from '../../views/route.ts'
import { type Column, counted, Table } from '../../views/table.tsx'
import { ApiError, cluster, request, usePoll } from '../api.ts'
import { Confirm } from './confirm.tsx'
import { KeyBrowser, pageQuery } from './key-browser.tsx'
import { KeyEditor, type KeyVersion } from './key-editor.tsx'
import { api } from './api-path.ts'
import { Loaded } from './loaded.tsx'
import { surveyMs } from './survey.tsx'
import { knownCodec, previewText, Value } from './value.tsx'

type Divergence = StoreLine['divergent'][number]

/**
 * The store behind the Consul KV API. Each value starts with a header. In the dashboard, only the KV screen reads and
 * writes this header.
 */
const KV_STORE = 'consul-kv'

/** Shows the agent's replicated stores, or the details of one store. */
export function Stores() {
  const [, name] = route.value.path
  const poll = usePoll<StoresResponse>(api('stores'), 2000)
  const agent = cluster.value?.name
  if (!name)
    return (
      <Page title="Stores" description={`The replicated stores that ${agent} has open. Other members may have more.`}>
        <Card>
          <Loaded poll={poll}>
            {({ stores }) => (
              <Table
                label="Stores"
                rows={stores}
                columns={COLUMNS}
                rowKey={(store) => store.name}
                empty={
                  <>
                    This agent has no store open. Create one with <code>hearsay store set KEY VALUE</code>.
                  </>
                }
              />
            )}
          </Loaded>
        </Card>
      </Page>
    )
  const missing = (
    <Banner tone="info">This agent does not have this store open, and viewing it does not open it.</Banner>
  )
  return (
    <Page title={name} description={`The replica on ${agent}.`} actions={<a href={href(['stores'])}>All stores</a>}>
      <Loaded poll={poll}>
        {({ stores }) => {
          const store = stores.find((one) => one.name === name)
          return store === undefined ? missing : <Store key={name} store={store} onChange={poll.refresh} />
        }}
      </Loaded>
    </Page>
  )
}

function Store({ store, onChange }: { store: StoreLine; onChange: () => void }) {
  const { name, size, tombstones, quarantined, peers, divergent, comparison } = store
  const keys = usePoll<KeyPageResponse>(
    name === KV_STORE ? undefined : api('store/keys', { store: name, ...pageQuery() }),
    3000,
  )
  // The agent passes bytes through, so only the applications that have the store open know its codec.
  const survey = usePoll<ClusterStoresResponse>(api('cluster-stores', { name }), 5 * surveyMs())
  const refresh = (): void => [onChange, keys.refresh].forEach((action) => action())
  const unit = (total: number, noun: string) => ({ value: number(total), unit: total === 1 ? noun : `${noun}s` })
  return (
    <>
      {!store.mayWrite && (
        <Banner tone="warn" title="This replica is read-only.">
          It is in a minority, is closing, or its disk has failed.
        </Banner>
      )}
      <Stats>
        <Stat label="Size" {...unit(size, 'key')} note={<State {...store} />} />
        <Stat label="Deleted" {...unit(tombstones, 'tombstone')} />
        <Stat label="Other replicas" {...unit(peers.length, 'peer')} note={shorten(peers.join(', '), 60)} />
        <Stat label="Quarantined" {...unit(quarantined, 'key')} tone={quarantined > 0 ? 'warn' : undefined} />
        <Stat
          label="Last comparison"
          value={comparison ? duration(Math.max(0, Date.now() - comparison.at)) : 'None'}
          unit={comparison ? 'ago' : 'yet'}
          note={comparison ? `with ${shorten(comparison.with, 60)}` : undefined}
        />
      </Stats>
      {divergent.length > 0 && (
        <Card
          title="Divergent replicas"
          description="The last comparison found differences, which is normal under a heavy write load."
        >
          <Table
            label="Divergent replicas"
            rows={divergent}
            columns={[
              { label: 'Peer', value: (one) => one.with },
              { label: 'For', numeric: true, render: (one) => duration(one.at - one.since) },
              counted('Missing here', (one: Divergence) => one.missingLocally, 'records'),
              counted('Missing there', (one: Divergence) => one.missingRemotely, 'records'),
            ]}
          />
        </Card>
      )}
      {quarantined > 0 && <Quarantine store={name} onChange={refresh} />}
      {name === KV_STORE ? (
        <Banner tone="info">
          This store holds the keys of the Consul-compatible API. Browse them under <a href={href(['kv'])}>KV</a>.
        </Banner>
      ) : (
        <KeyBrowser poll={keys}>
          {(key) => (
            <Loaded poll={survey}>
              {(data) => <Entry store={store} name={key} codec={codecOf(data)} onChange={refresh} />}
            </Loaded>
          )}
        </KeyBrowser>
      )}
    </>
  )
}

function codecOf({ stores }: ClusterStoresResponse): CodecName | undefined {
  return knownCodec(stores?.[0]?.codec)
}

/** @throws {ApiError} If the codec is unknown, and a replica that could name it has not answered. */
async function readCodec({ name, peers }: StoreLine, known: CodecName | undefined): Promise<CodecName | undefined> {
  const survey = await request<ClusterStoresResponse>(api('cluster-stores', { name }))
  const codec = codecOf(survey) ?? known
  const silent = survey.silent.find((member) => peers.includes(member))
  if (codec !== undefined || silent === undefined) return codec
  throw new ApiError(409, '', `Nothing was written, because ${silent} has not said which codec it uses. Try again.`)
}

function Entry(props: { store: StoreLine; name: string; codec: CodecName | undefined; onChange: () => void }) {
  const { name: key, codec, onChange } = props
  const store = props.store.name
  const poll = usePoll<StoreValueResponse>(api('store/value', { store, key, codec }), 3000)
  const time = (at: number | null) =>
    at === null ? undefined : new Date(at).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'medium' })
  const describe = ({ values, valueCount, writtenAt, ttlMs }: StoreValueResponse): KeyVersion => ({
    id: JSON.stringify([values, writtenAt]),
    values,
    warning: [
      'The change reaches all replicas. A store has no check-and-set, so it can replace a write that has not reached this agent yet.',
      ...(valueCount > 1 ? [`It replaces all ${valueCount} concurrent values.`] : []),
    ].join(' '),
    save: (payload, format) =>
      request(api('store'), { method: 'PUT', body: { store, key, payload, codec: format, ttlMs: ttlMs ?? undefined } }),
    remove: () => request(api('store', { store, key }), { method: 'DELETE' }),
  })
  return (
    <Loaded poll={poll}>
      {({ values, valueCount, writtenAt, expiresAt, writer }) => (
        <KeyEditor
          scope={`store ${store}`}
          name={key}
          poll={poll}
          describe={describe}
          codec={codec}
          readCodec={(known) => readCodec(props.store, known)}
          onChange={onChange}
        >
          {valueCount > 1 && (
            <Banner tone="warn">
              This key has {count(valueCount, 'concurrent value')}. The next write replaces them all.
            </Banner>
          )}
          {values.map((value, i) => (
            <Value label={i === 0 ? 'Value' : `Concurrent value ${i}`} value={value} />
          ))}
          <Details items={{ Written: time(writtenAt), Expires: time(expiresAt), Writer: writer ?? undefined }} />
        </KeyEditor>
      )}
    </Loaded>
  )
}

function Quarantine({ store, onChange }: { store: string; onChange: () => void }) {
  const { prefix } = pageQuery()
  const poll = usePoll<KeyPageResponse>(api('store/keys', { store, prefix, quarantined: 'true' }), 3000)
  const change = async (action: string, key: string): Promise<void> => {
    await request(api(`store/quarantine/${action}`), { body: { store, keys: [key] } })
    poll.refresh()
    onChange()
  }
  const buttons = ({ key }: KeyRow) => (
    <div class="row">
      <Confirm label="Restore" question={`Restore ${key}?`} action={() => change('restore', key)}>
        It is written to all replicas again. If the store already has this key, it stays in the quarantine.
      </Confirm>
      <Confirm label="Discard" class="danger" question={`Discard ${key}?`} action={() => change('discard', key)}>
        This cannot be undone.
      </Confirm>
    </div>
  )
  const columns: Column<KeyRow>[] = [
    { label: 'Key', value: ({ key }) => key },
    { label: 'Value', render: ({ value }) => value && <span class="mono">{previewText(value)}</span> },
    { label: 'Size', numeric: true, render: ({ value }) => value && bytes(value.bytes) },
    { label: 'Actions', render: buttons },
  ]
  const more = poll.data?.next ? ' Only the first keys are listed: enter a prefix below to find others.' : ''
  return (
    <Card
      title="Quarantined keys"
      description={`They came from an outdated replica or backup, and may have been deleted since.${more}`}
    >
      <Loaded poll={poll}>
        {({ keys }) => (
          <Table
            label="Quarantined keys"
            rows={keys}
            columns={columns}
            rowKey={({ key }) => key}
            pageSize={10}
            empty="No quarantined key starts with this prefix."
          />
        )}
      </Loaded>
    </Card>
  )
}

function State({ divergent, isComplete, peers, comparison }: StoreLine) {
  if (divergent.length > 0) return <Badge tone="warn">differs from {count(divergent.length, 'peer')}</Badge>
  if (peers.length === 0) return <Badge tone="muted">only replica</Badge>
  return isComplete && comparison !== null ? (
    <Badge tone="ok">replicating</Badge>
  ) : (
    <Badge tone="warn">catching up</Badge>
  )
}

const COLUMNS: Column<StoreLine>[] = [
  { label: 'Store', value: ({ name }) => name, render: ({ name }) => <a href={href(['stores', name])}>{name}</a> },
  {
    label: 'State',
    render: (store) => (
      <span class="row">
        <State {...store} />
        {!store.mayWrite && <Badge tone="warn">read-only</Badge>}
      </span>
    ),
  },
  counted('Keys', (store) => store.size),
  counted('Tombstones', (store) => store.tombstones),
  counted('Quarantined keys', (store) => store.quarantined),
  counted('Peers', (store) => store.peers.length),
]
