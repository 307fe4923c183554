import type { MapKeysResponse, MapsResponse, MapValueResponse } from 'hearsay-agent'
import { useEffect, useRef, useState } from 'preact/hooks'
import { bytes, count, duration, number, shorten } from '../../views/format.ts'
import { Badge, Banner, Card, Details, Empty, Page, Stat, Stats } from '../../views/parts.tsx'
import { href, navigate, route } from '../../views/route.ts'
import { type Column, counted, Table } from '../../views/table.tsx'
import { cluster, usePoll } from '../api.ts'
import { isReadOnly } from '../request.ts'
import { api } from './api-path.ts'
import { pageQuery, Pages } from './key-browser.tsx'
import { Loaded } from './loaded.tsx'
import { Lookup } from './lookup.tsx'
import { Silent, surveyMs } from './survey.tsx'

type MapSummary = MapsResponse['maps'][number]
type MapMember = MapSummary['members'][number]
type MapKey = MapKeysResponse['keys'][number]

/** A map has no order, so each page of keys is a scan of the whole map. */
const SCAN_TIMEOUT_MS = 120_000
const MAX_SHOWN_CHARACTERS = 65_536

/** Shows the cluster's sharded maps, or the keys of one map. */
export function Maps() {
  const [, name] = route.value.path
  const poll = usePoll<MapsResponse>(api('maps'), surveyMs())
  const show = (maps: MapsResponse['maps']) => {
    if (!name) return <MapList maps={maps} />
    const map = maps.find((one) => one.name === name)
    return map ? <MapPage key={name} map={map} /> : <Banner tone="info">No member has this map open.</Banner>
  }
  return (
    <Page
      title={name || 'Maps'}
      description={`As the members report to ${cluster.value?.name}.`}
      actions={name ? <a href={href(['maps'])}>All maps</a> : undefined}
    >
      <Loaded poll={poll}>
        {({ maps, silent }) => (
          <>
            <Silent names={silent} />
            {show(maps)}
          </>
        )}
      </Loaded>
    </Page>
  )
}

function MapList({ maps }: { readonly maps: MapsResponse['maps'] }) {
  const columns: Column<MapSummary>[] = [
    { label: 'Map', value: ({ name }) => name, render: ({ name }) => <a href={href(['maps', name])}>{name}</a> },
    counted('Keys', (map) => map.keys),
    sized('Memory'),
    counted('Members', (map) => map.members.length),
    counted('Keys without backup', (map) => map.keysWithoutBackup),
  ]
  return (
    <Card>
      <Table
        label="Maps"
        rows={maps}
        columns={columns}
        rowKey={({ name }) => name}
        filter={maps.length > 10}
        empty={
          <>
            No member has opened a sharded map. Applications open one with <code>node.shardedMap()</code>.
          </>
        }
      />
    </Card>
  )
}

function MapPage({ map }: { readonly map: MapSummary }) {
  const { name, keys, keysWithoutBackup, members } = map
  const warning = keysWithoutBackup > 0 && <Badge tone="warn">{number(keysWithoutBackup)} without backup</Badge>
  return (
    <>
      <Stats>
        <Stat label="Size" value={number(keys)} unit={keys === 1 ? 'key' : 'keys'} note={warning} />
        <Stat label="Memory" value={bytes(map.bytes)} note="on all members, with backups" />
      </Stats>
      {isReadOnly.value ? <Sizes name={name} /> : <Browser name={name} />}
      <Card title="Members">
        <Table
          label="Members"
          rows={members}
          rowKey={(member) => member.name}
          columns={[
            { label: 'Member', value: (member) => member.name },
            counted('Keys', (member: MapMember) => member.keys),
            counted('Backup keys', (member: MapMember) => member.backupKeys),
            sized('Memory'),
          ]}
        />
      </Card>
    </>
  )
}

/** What a read-only user can see of a map's keys. The agent refuses to tell more. */
function Sizes({ name }: { readonly name: string }) {
  const poll = useScan({ name, sort: 'size', limit: '10' })
  return (
    <Card
      title="Largest values"
      description="Keys and values are hidden from read-only users, because they can be session ids or tokens."
    >
      <Loaded poll={poll}>
        {({ keys }) => <Table label="Largest values" rows={keys} columns={SIZE_COLUMNS} empty="The map is empty." />}
      </Loaded>
    </Card>
  )
}

/** Shows one page of keys, and the selected key. The URL holds the prefix, the order, the page and the selected key. */
function Browser({ name }: { readonly name: string }) {
  const { path, query } = route.value
  const { prefix } = pageQuery()
  const isBySize = query.get('sort') === 'size'
  const order = isBySize ? { sort: 'size' } : {}
  const page = isBySize ? { prefix, ...order } : pageQuery()
  const selected = query.get('key')
  const poll = useScan({ name, ...page })
  const [round, setRound] = useState(0)
  const panes = useRef<HTMLDivElement>(null)
  useEffect(() => {
    if (selected !== null) panes.current?.lastElementChild?.scrollIntoView({ block: 'nearest' })
  }, [selected])
  const refresh = (): void => {
    poll.refresh()
    setRound(round + 1)
  }
  const link = ({ key }: MapKey) =>
    key !== null && (
      <a href={href(path, { ...page, key })} aria-current={key === selected}>
        {key || '(empty)'}
      </a>
    )
  const { data } = poll
  return (
    <div class="columns keys" ref={panes}>
      <Card
        title="Keys"
        description={
          data && `${count(data.count, 'key')} with ${bytes(data.bytes)} of values, ${seconds(poll.ageMs)} ago.`
        }
        actions={
          <Lookup
            label="Prefix"
            action="List"
            value={prefix}
            onSubmit={(text) => navigate(path, { prefix: text, ...order })}
          />
        }
      >
        <div class="row">
          <button
            aria-pressed={isBySize}
            onClick={() => navigate(path, isBySize ? { prefix } : { prefix, sort: 'size' })}
          >
            Largest first
          </button>
          <button onClick={refresh}>Refresh</button>
        </div>
        <Loaded poll={poll}>
          {({ keys, next }) => (
            <>
              <Table
                label="Keys"
                rows={keys}
                pageSize={keys.length}
                columns={[{ label: 'Key', render: link }, ...SIZE_COLUMNS]}
                empty={prefix === '' ? 'The map is empty.' : 'No key starts with this prefix.'}
              />
              <Pages next={next} />
            </>
          )}
        </Loaded>
      </Card>
      <Card
        title={selected || 'Value'}
        actions={
          <Lookup
            label="Key to open"
            action="Open"
            value={selected ?? prefix}
            onSubmit={(key) => navigate(path, { ...page, key })}
          />
        }
      >
        {selected === null ? <Empty>Select a key.</Empty> : <Entry key={round} map={name} name={selected} />}
      </Card>
    </div>
  )
}

function Entry({ map, name: key }: { readonly map: string; readonly name: string }) {
  const poll = usePoll<MapValueResponse>(api('map', { name: map, key }), Infinity)
  if (poll.error?.code === 'ERR_NO_SUCH_KEY') return <Empty title="This key does not exist, or has expired." />
  const { ageMs } = poll
  return (
    <Loaded poll={poll}>
      {({ text, codec, bytes: size, ttlMs }) => (
        <>
          <figure class="stack value">
            <figcaption class="note">
              Value, {seconds(ageMs)} ago{text?.length > MAX_SHOWN_CHARACTERS && ': only its start'}
            </figcaption>
            <pre tabIndex={0} role="group" aria-label="Value">
              {shorten(text, MAX_SHOWN_CHARACTERS)}
            </pre>
          </figure>
          <Details items={{ Size: bytes(size), TTL: describeTtl(ttlMs), Codec: codec }} />
          <p class="note">
            To change a key, use <code>hearsay map set</code>.
          </p>
        </>
      )}
    </Loaded>
  )
}

function useScan(query: Readonly<Record<string, string | undefined>>) {
  return usePoll<MapKeysResponse>(api('map/keys', query), Infinity, { timeoutMs: SCAN_TIMEOUT_MS })
}

function sized<Row extends { readonly bytes: number }>(label: string): Column<Row> {
  return { label, numeric: true, value: (row) => row.bytes, render: (row) => bytes(row.bytes) }
}

function seconds(ms: number): string {
  return ms < 1000 ? '0 s' : duration(ms - (ms % 1000))
}

function describeTtl(ttlMs: number | null): string {
  return ttlMs === null ? 'None' : duration(ttlMs)
}

const SIZE_COLUMNS: Column<MapKey>[] = [
  { label: 'Size', numeric: true, render: (key) => bytes(key.bytes) },
  { label: 'TTL', numeric: true, render: ({ ttlMs }) => describeTtl(ttlMs) },
]
