import type { KeyPageResponse, KeyRow } from 'hearsay-agent'
import { type ComponentChildren, Fragment } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { bytes, shorten } from '../../views/format.ts'
import { Card, Empty } from '../../views/parts.tsx'
import { href, navigate, route } from '../../views/route.ts'
import { type Column, Table } from '../../views/table.tsx'
import type { Poll } from '../api.ts'
import { Loaded } from './loaded.tsx'
import { Lookup } from './lookup.tsx'
import { previewText } from './value.tsx'

/** Returns the request parameters for a page of keys. The current URL selects the page. */
export function pageQuery(): { prefix: string; after?: string } {
  const { prefix = '', after } = Object.fromEntries(route.value.query)
  return after === undefined ? { prefix } : { prefix, after }
}

/** The links to the first page of keys and to the next one. */
export function Pages({ next }: { readonly next: string | null }) {
  const { path } = route.value
  const { prefix, after } = pageQuery()
  if (next === null && after === undefined) return null
  return (
    <div class="row">
      {after !== undefined && (
        <a class="button" href={href(path, { prefix })}>
          First page
        </a>
      )}
      {next !== null && (
        <a class="button" href={href(path, { prefix, after: next })}>
          Next page
        </a>
      )}
    </div>
  )
}

/**
 * Shows one page of keys and folders, with the selected key next to the list. The URL holds the prefix, the page and
 * the selected key.
 */
export function KeyBrowser({
  poll,
  children,
}: {
  poll: Poll<KeyPageResponse>
  children: (key: string) => ComponentChildren
}) {
  const { path, query } = route.value
  const page = pageQuery()
  const { prefix } = page
  const selected = query.get('key')
  const panes = useRef<HTMLDivElement>(null)
  useEffect(() => {
    if (selected !== null) panes.current?.lastElementChild?.scrollIntoView({ block: 'nearest' })
  }, [selected])
  const folders = prefix.match(/[^/]*\//gy) ?? []
  const folderLength = folders.join('').length
  const link = ({ key, isFolder }: KeyRow) => (
    <a href={href(path, isFolder ? { prefix: key } : { ...page, key })} aria-current={!isFolder && key === selected}>
      {key.slice(folderLength) || key}
    </a>
  )
  const columns: Column<KeyRow>[] = [
    { label: 'Key', render: link },
    {
      label: 'Value',
      render: ({ value, isFolder }) => (
        <span class={isFolder ? 'note' : 'mono'}>{isFolder ? 'Folder' : value && shorten(previewText(value), 18)}</span>
      ),
    },
    { label: 'Size', numeric: true, render: ({ value }) => value && bytes(value.bytes) },
  ]
  const trail = folders.map((name, i) => (
    <>
      {' '}
      › <a href={href(path, { prefix: folders.slice(0, i + 1).join('') })}>{name}</a>
    </>
  ))
  return (
    <div class="columns keys" ref={panes}>
      <Card
        title="Keys"
        description={
          <>
            <a href={href(path)}>All keys</a>
            {trail}
          </>
        }
        actions={
          <Lookup label="Prefix" action="List" value={prefix} onSubmit={(text) => navigate(path, { prefix: text })} />
        }
      >
        <Loaded poll={poll}>
          {({ keys, next }) => (
            <>
              <Table
                label="Keys"
                rows={keys}
                rowKey={({ key }) => key}
                pageSize={keys.length}
                columns={keys.some(({ value }) => value !== null) ? columns : columns.slice(0, 1)}
                empty={
                  prefix === '' ? 'There are no keys yet. Open a key to create it.' : 'No key starts with this prefix.'
                }
              />
              <Pages next={next} />
            </>
          )}
        </Loaded>
      </Card>
      <Card
        title={selected ?? 'Value'}
        actions={
          <Lookup
            label="Key to open or create"
            action="Open"
            value={selected ?? prefix}
            onSubmit={(key) => key && navigate(path, { ...page, key })}
          />
        }
      >
        {selected === null ? (
          <Empty>Select a key, or enter a new one to create it.</Empty>
        ) : (
          <Fragment key={selected}>{children(selected)}</Fragment>
        )}
      </Card>
    </div>
  )
}
