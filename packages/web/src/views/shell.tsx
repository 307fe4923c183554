import { type ComponentChildren, Fragment } from 'preact'
import { useErrorBoundary, useLayoutEffect, useRef } from 'preact/hooks'
import { Banner } from './parts.tsx'
import { href, route } from './route.ts'
import { theme, toggleTheme } from './theme.ts'

/** A link in the navigation. `path` is the first segment of a route; the empty string is the start page. */
export interface NavItem {
  readonly path: string
  readonly label: string
  readonly group?: string | undefined
}

interface ShellProps {
  /** The name of the app, shown after "hearsay". */
  readonly name: string
  /** The navigation links. They appear in the top bar, or in a sidebar if there are more than four. */
  readonly nav: readonly NavItem[]
  /** Shown on the right of the top bar. */
  readonly status?: ComponentChildren
  readonly children: ComponentChildren
}

/** The frame of an app: the top bar, the navigation and the main area. */
export function Shell({ name, nav, status, children }: ShellProps) {
  const main = useRef<HTMLElement>(null)
  const { path } = route.value
  const current = nav.find((item) => item.path === (path[0] ?? ''))
  const [error, resetError] = useErrorBoundary() as [unknown, () => void]
  useLayoutEffect(() => {
    document.title = `${current === undefined ? '' : `${current.label} · `}hearsay ${name}`
    scrollTo(0, 0)
    resetError()
  }, [path.join('/')])
  const hasSidebar = nav.length > 4
  const links = nav.length > 0 && (
    <nav class="nav" aria-label="Screens">
      {nav.map((item, i) => (
        <Fragment key={item.path}>
          {item.group !== undefined && item.group !== nav[i - 1]?.group && <span>{item.group}</span>}
          <a href={href([item.path])} aria-current={item === current ? 'page' : undefined}>
            {item.label}
          </a>
        </Fragment>
      ))}
    </nav>
  )
  return (
    <>
      <header class="top row">
        <button class="skip" onClick={() => main.current?.focus()}>
          Skip to content
        </button>
        <a class="brand" href="#/">
          <img src="icon.svg" alt="" width="24" height="24" />
          <b>hearsay</b> {name}
        </a>
        {!hasSidebar && links}
        <div class="status row">
          {status}
          <button
            class="plain"
            onClick={toggleTheme}
            aria-label={`Switch to the ${theme.value === 'dark' ? 'light' : 'dark'} theme`}
          >
            <svg viewBox="-9 -9 18 18" width="18" height="18" aria-hidden="true">
              <circle r="7" fill="none" stroke="currentColor" stroke-width="1.6" />
              <path d="M0-7a7 7 0 0 1 0 14z" fill="currentColor" />
            </svg>
          </button>
        </div>
      </header>
      <div class="frame">
        {hasSidebar && links}
        <main ref={main} tabIndex={-1}>
          {error === undefined ? children : <Failure error={error} onRetry={resetError} />}
        </main>
      </div>
    </>
  )
}

function Failure({ error, onRetry }: { readonly error: unknown; readonly onRetry: () => void }) {
  useLayoutEffect(() => reportError(error), [error])
  return (
    <Banner tone="bad" title="This screen could not be shown.">
      {String(error)} <button onClick={onRetry}>Try again</button>
    </Banner>
  )
}
