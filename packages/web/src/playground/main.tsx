import { PROTOCOLS } from 'hearsay-lab/internal'
import { render } from 'preact'
import { Banner, Page } from '../views/parts.tsx'
import { route } from '../views/route.ts'
import { Shell } from '../views/shell.tsx'
import { followAddress } from './address.ts'
import { Comparison } from './comparison.tsx'
import { DOCS_URL } from './docs.ts'
import { Inspector } from './inspector.tsx'
import { NodeControls } from './node-controls.tsx'
import { Counters, CurveCard, LogAndCurves } from './results.tsx'
import { NetworkControls, ProtocolChooser, Setup } from './setup.tsx'
import { Share } from './share.tsx'
import { Stage } from './stage.tsx'
import { failure, load, notice, run } from './state.ts'
import { Tour, tourHeading } from './tour/tour.tsx'

const NAV = [
  { path: '', label: 'Playground' },
  { path: 'tour', label: 'Guided tour' },
]

function App() {
  const { label, description } = PROTOCOLS[run.value.protocol]
  const [screen, stop] = route.value.path
  const isTour = screen === 'tour'
  const actions = (
    <>
      <ProtocolChooser />
      <Share />
    </>
  )
  return (
    <Shell name="playground" nav={NAV} status={DOCS_URL && <a href={DOCS_URL}>Docs</a>}>
      <Page {...(isTour ? tourHeading(stop) : { title: label, description, actions })}>
        <Messages />
        <div class="playground">
          <Stage />
          <div class="side">
            {isTour ? <Tour stop={stop} /> : <NodeControls />}
            <CurveCard index={0} />
            {isTour && <NodeControls />}
            <NetworkControls />
            <Setup />
          </div>
          <div class="results">
            <Counters />
            {!isTour && <Comparison />}
            <LogAndCurves />
            <Inspector />
          </div>
        </div>
      </Page>
    </Shell>
  )
}

function Messages() {
  return (
    <>
      {failure.value !== undefined && (
        <Banner tone="bad" title={failure.value}>
          <button onClick={() => void load(run.value)}>Start again</button>
        </Banner>
      )}
      {notice.value !== undefined && (
        <Banner tone="warn">
          {notice.value} <button onClick={() => (notice.value = undefined)}>Dismiss</button>
        </Banner>
      )}
    </>
  )
}

followAddress()
render(<App />, document.body)
