import { type Action, describeAction, type Frame, nodeName, OPINIONS } from 'hearsay-lab/internal'
import { useEffect, useState } from 'preact/hooks'
import { count } from '../views/format.ts'
import { Matrix } from '../views/matrix.tsx'
import { Badge, Card, Empty, Legend } from '../views/parts.tsx'
import { type Arrival, Spread } from '../views/spread.tsx'
import { type Column, counted, Table } from '../views/table.tsx'
import { BELIEFS, decode, hasOpinions, type Look, lookOf, sideName } from './picture.ts'
import { matrix, observer, run, select, selected, snapshot, wantsMatrix } from './state.ts'
import { goTo, virtualTime } from './transport.tsx'

const VIEWS = { Nodes, Actions, 'View matrix': ViewMatrix, 'Latest message': LatestMessage }
const PAGE_SIZE = 10

/** Shows the run in the dashboard's views. Only the selected view is drawn. */
export function Inspector() {
  const [name, setName] = useState<keyof typeof VIEWS>('Nodes')
  const View = VIEWS[name]
  const current = snapshot.value
  const buttons = (Object.keys(VIEWS) as (keyof typeof VIEWS)[]).map((other) => (
    <button aria-pressed={other === name} onClick={() => setName(other)}>
      {other}
    </button>
  ))
  return (
    <Card title={name} actions={buttons}>
      {current === undefined ? <Empty>This appears when the simulation has started.</Empty> : <View frame={current} />}
    </Card>
  )
}

/** The topology as a table. */
function Nodes({ frame }: { readonly frame: Frame }) {
  const { edges, packets, keys, groups, opinions } = frame
  const status = (label: string, look: (node: number) => Look): Column<number> => ({
    label,
    value: (node) => look(node).label,
    render: (node) => <Badge tone={look(node).tone}>{look(node).label}</Badge>,
  })
  const peers = (node: number): string =>
    [
      ...new Set(
        Array.from(edges.from).flatMap((from, i) =>
          from === node ? (edges.to[i] as number) : edges.to[i] === node ? from : [],
        ),
      ),
    ]
      .map(nodeName)
      .join(', ')
  const viewer = observer.value === undefined ? 'Opinion of its peers' : `Opinion of ${nodeName(observer.value)}`
  const columns: (Column<number> | false)[] = [
    {
      label: 'Node',
      value: nodeName,
      render: (node) => (
        <button class="plain" aria-pressed={node === selected.value} onClick={() => select(node)}>
          {nodeName(node)}
        </button>
      ),
    },
    status('State', (node) => lookOf(frame, node)),
    hasOpinions(frame) && status(viewer, (node) => BELIEFS[decode(OPINIONS, opinions, node)]),
    groups.some((group) => group !== 0) && { label: 'Partition', value: (node) => sideName(groups[node] as number) },
    run.value.network.zones > 1 && { label: 'Zone', value: (node) => (frame.zones[node] as number) + 1 },
    keys.length > 0 &&
      counted('Keys', (node) => keys.filter((key) => key.node === node && key.state !== 'unowned').length),
    edges.from.length > 0 && { label: 'Linked to', render: (node) => peers(node) || 'none' },
    {
      label: 'Shown in flight',
      numeric: true,
      render: (node) => count(packets.from.filter((from) => from === node).length, 'packet'),
    },
  ]
  return (
    <Table
      label="Nodes"
      filter
      rows={[...frame.states.keys()]}
      columns={columns.filter((column) => column !== false)}
      pageSize={PAGE_SIZE}
    />
  )
}

function Actions({ frame }: { readonly frame: Frame }) {
  const columns: Column<Action>[] = [
    { label: 'Time', render: ({ at }) => <button onClick={() => goTo(at)}>Go to {virtualTime(at)}</button> },
    { label: 'Action', render: (action) => describeAction(action, run.value) },
    {
      label: 'State',
      render: ({ at }) => (at <= frame.nowMs ? <Badge tone="ok">Applied</Badge> : <Badge tone="muted">Upcoming</Badge>),
    },
  ]
  return (
    <>
      <p class="note">Going back in time keeps the upcoming actions. A new action discards them.</p>
      <Table
        label="Actions"
        rows={run.value.actions}
        columns={columns}
        pageSize={PAGE_SIZE}
        empty="This run has no actions yet. Select a node, and crash it."
      />
    </>
  )
}

function ViewMatrix({ frame }: { readonly frame: Frame }) {
  useEffect(() => {
    wantsMatrix.value = true
    return () => void (wantsMatrix.value = false)
  }, [])
  const opinions = matrix.value
  if (opinions === undefined && hasOpinions(frame)) return <Empty>Collecting the member lists…</Empty>
  if (opinions === undefined)
    return (
      <Empty title="No member lists">
        The nodes of this protocol do not keep a list of all members. Choose SWIM membership to compare their views.
      </Empty>
    )
  const names = Array.from(frame.states, (_, node) => nodeName(node))
  const cell = (row: number, column: number) => {
    const { tone, label } = BELIEFS[decode(OPINIONS, opinions, row * names.length + column)]
    return { tone, text: label }
  }
  return (
    <>
      <p class="note">Each row shows one node’s opinion of all nodes. A partition appears as blocks.</p>
      <Matrix label="Each node’s opinion of each node" rows={names} columns={names} cell={cell} />
      <Legend items={Object.values(BELIEFS)} />
    </>
  )
}

function LatestMessage({ frame }: { readonly frame: Frame }) {
  if (frame.arrivals === undefined)
    return (
      <Empty title="No message yet">
        Publish or write from a node. SWIM and the hash ring send no messages of their own.
      </Empty>
    )
  const { node, parent, hop, afterMs } = frame.arrivals
  const arrivals = Array.from(
    node,
    (member, i): Arrival => ({
      member: nodeName(member),
      afterMs: afterMs[i] as number,
      hops: hop[i] === -1 ? null : (hop[i] as number),
      via: parent[i] === -1 ? null : nodeName(parent[i] as number),
    }),
  )
  const reached = new Set(node)
  const noRecord = [...frame.states.keys()].filter((member) => !reached.has(member)).map(nodeName)
  return <Spread key={frame.arrivals.sentAtMs} arrivals={arrivals} noRecord={noRecord} hasCurve={false} />
}
