import { render } from 'preact'
import { Boundary, Empty, Page } from '../views/parts.tsx'
import { href, route } from '../views/route.ts'
import { Shell } from '../views/shell.tsx'
import { ConnectionBanner, Observer, PartitionBanners, SignOutBanner } from './banners.tsx'
import { DemoPanel } from './demo-controls.tsx'
import { feedError, followFeed, hasCluster } from './feed.ts'
import { keepFocus } from './keep-focus.ts'
import { SCREENS } from './screens.ts'
import { startSession } from './session.ts'
import { SignIn } from './sign-in.tsx'

function App() {
  const isSignedOut = feedError.value?.status === 401
  return (
    <Shell name="dashboard" nav={isSignedOut ? [] : SCREENS} status={isSignedOut || <Observer />}>
      <SignOutBanner />
      {isSignedOut ? (
        <SignIn />
      ) : (
        <>
          <ConnectionBanner />
          <Boundary>
            <PartitionBanners />
          </Boundary>
          <Screen />
        </>
      )}
    </Shell>
  )
}

function Screen() {
  const View = SCREENS.find(({ path }) => path === (route.value.path[0] ?? ''))?.View ?? NotFound
  if (hasCluster.value) return <View />
  return (
    <>
      <Empty title="Connecting">Waiting for the agent’s first response.</Empty>
      {feedError.value !== undefined && <DemoPanel />}
    </>
  )
}

function NotFound() {
  return (
    <Page title="No such screen">
      <p>
        Check the address, or go to the <a href={href([])}>Overview</a>.
      </p>
    </Page>
  )
}

void startSession().then(followFeed)
keepFocus()
render(<App />, document.body)
