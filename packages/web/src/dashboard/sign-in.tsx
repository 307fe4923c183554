import { useState } from 'preact/hooks'
import { Banner, Card, Field, Page } from '../views/parts.tsx'
import { isDemo } from './request.ts'
import { isToken, signIn, signInError, tokenIn } from './session.ts'
import { token } from './token.ts'

/** Asks for the agent's token. */
export function SignIn() {
  const [text, setText] = useState('')
  const submit = (event: Event): void => {
    event.preventDefault()
    void signIn(tokenIn(text))
  }
  return (
    <div class="sign-in stack">
      <Page title="Sign in" description="The dashboard needs the token of the agent that serves it.">
        <Reason />
        <Card>
          {isDemo.value ? (
            <p>
              Open the address that <code>hearsay up</code> has printed, or paste it here.
            </p>
          ) : (
            <p>
              On the agent’s machine, run <code>hearsay ui</code> and open the address that it prints. Or paste that
              address, or the output of <code>hearsay token</code>, here.
            </p>
          )}
          <form class="stack" onSubmit={submit}>
            <Field label="Token or address">
              <input type="password" autocomplete="off" onInput={(event) => setText(event.currentTarget.value)} />
            </Field>
            <button class="primary" disabled={!isToken(tokenIn(text))}>
              Sign in
            </button>
          </form>
          <p class="note">You stay signed in until the agent stops, or you close the dashboard’s tabs.</p>
        </Card>
      </Page>
    </div>
  )
}

function Reason() {
  const error = signInError.value
  if (error?.status === 401)
    return (
      <Banner tone="warn" title="The token is not valid.">
        An agent generates a new token each time it starts. Consul ACL tokens do not work here.
      </Banner>
    )
  if (error !== undefined) return <Banner tone="bad">{error.message}</Banner>
  if (token.value === '') return null
  return (
    <Banner tone="info" title="The session has ended.">
      The agent has restarted, or a user has signed out.
    </Banner>
  )
}
