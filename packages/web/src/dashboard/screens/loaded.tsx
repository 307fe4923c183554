import type { ComponentChildren } from 'preact'
import { duration } from '../../views/format.ts'
import { Banner, Boundary, Empty } from '../../views/parts.tsx'
import type { ApiError, Poll } from '../api.ts'

/** Renders a poll's data. If the last request failed, also shows the error and the age of the data. */
export function Loaded<T>({ poll, children }: { poll: Poll<T>; children?: (data: T) => ComponentChildren }) {
  const { data, error } = poll
  return (
    <>
      {error !== undefined && (
        <Problem error={error}>{data !== undefined && `The data below is ${duration(poll.ageMs)} old.`}</Problem>
      )}
      {data === undefined ? (
        error === undefined && <Empty>Loading…</Empty>
      ) : (
        <Boundary>
          <Deferred render={() => children?.(data)} />
        </Boundary>
      )}
    </>
  )
}

/** Calls `render` from within a child component, so that the enclosing error boundary catches its errors. */
function Deferred({ render }: { readonly render: () => ComponentChildren }) {
  return render()
}

/** Explains a failed request. */
export function Problem({ error, children }: { error: ApiError; children?: ComponentChildren }) {
  const isDenied = error.status === 401 || error.status === 403
  return (
    <Banner
      tone={error.status === 404 ? 'info' : 'bad'}
      title={isDenied ? 'The agent refused this request.' : undefined}
    >
      {error.message.replace(/^./, (first) => first.toUpperCase()).replace(/(?<![.?])$/, '.')}{' '}
      {isDenied && 'The dashboard needs the agent’s own token, and an address that the agent accepts. '}
      {children}
    </Banner>
  )
}
