import type { CheckResult, LatestDoctorResponse, Verdict } from 'hearsay-agent'
import { count, duration } from '../views/format.ts'
import { Badge, Banner, Card, Empty } from '../views/parts.tsx'
import { type Tone, toneOf } from '../views/status.ts'
import { type Poll, request } from './api.ts'
import { MemberLink } from './screens/member-parts.tsx'
import { WriteButton } from './write-button.tsx'

/**
 * The route for the latest `hearsay doctor` result. The agent serves the same result to all tabs, so polling puts no
 * load on the cluster.
 */
export const DOCTOR_PATH = '/v1/hearsay/doctor/latest'

/** The tone of each verdict, worst verdict first. */
const TONES: Readonly<Record<Verdict, Tone>> = { failed: 'bad', warning: 'warn', ok: 'ok', unknown: 'muted' }
/** The checks whose failure is shown in a banner, because no panel would reveal it. */
const BANNERS: Readonly<Record<string, string>> = {
  quorum: 'The quorum needs attention.',
  keys: 'The members’ encryption keys differ.',
  clocks: 'The members’ clocks differ.',
  versions: 'The members run different versions.',
  names: 'Two nodes claim the same name.',
}

function isProblem({ verdict }: CheckResult): boolean {
  return verdict !== 'ok' && verdict !== 'unknown'
}

/** Shows the most serious findings as page-wide banners. */
export function DoctorBanners({ checks }: { readonly checks: readonly CheckResult[] }) {
  const serious = checks
    .filter(({ message }) => !message.startsWith('there is no cluster key')) // usual in a local cluster
    .filter((result) => isProblem(result) && Object.hasOwn(BANNERS, result.check))
    .filter(({ check }, i, all) => all.findIndex((other) => other.check === check) === i)
  return serious.map(({ check, verdict, advice }) => (
    <Banner key={check} tone={toneOf(verdict, TONES)} title={BANNERS[check]}>
      {advice}.
    </Banner>
  ))
}

/** Lists the results of `hearsay doctor`, with the problems first. */
export function DoctorCard({ poll }: { readonly poll: Poll<LatestDoctorResponse> }) {
  const { data, error, refresh } = poll
  const rank = ({ verdict }: CheckResult): number => Object.keys(TONES).indexOf(verdict)
  const checks = data?.checks.toSorted((a, b) => rank(a) - rank(b)) ?? []
  const age = duration(Math.ceil(((data?.ageMs ?? 0) + poll.ageMs + 1) / 1000) * 1000)
  const checkAgain = (): void => void request(DOCTOR_PATH, { method: 'POST' }).then(refresh, refresh)
  const problems = checks.filter(isProblem)
  const summary = `${count(problems.length, 'problem')} in ${count(checks.length, 'check')}`
  return (
    <Card
      title="Diagnostics"
      description={checks.length === 0 ? undefined : `${summary}, ${age} ago.`}
      actions={<WriteButton onClick={checkAgain}>{data?.isRunning === true ? 'Checking…' : 'Check again'}</WriteButton>}
    >
      {error !== undefined && <Banner tone="warn">{error.message}</Banner>}
      {checks.length === 0 ? (
        <Empty title="No results yet">The agent is asking the members. This takes a few seconds.</Empty>
      ) : (
        <>
          {data?.isOutdated === true ? (
            <Banner tone="info" title="These results are out of date.">
              The cluster has changed, so the agent will repeat the checks.
            </Banner>
          ) : (
            problems.length === 0 && (
              <Empty title="No problems found">These checks cover the cluster, but not its services.</Empty>
            )
          )}
          {problems.length > 0 && <Findings label="Problems" checks={problems} />}
          <details>
            <summary>Show {count(checks.length - problems.length, 'other check')}</summary>
            <Findings label="Other checks" checks={checks.filter((result) => !isProblem(result))} />
          </details>
        </>
      )}
    </Card>
  )
}

/** Renders the advice for a check. Advice that suggests `hearsay why` gets a link to the member's page. */
function linkAdvice(advice: string) {
  const [, name, rest] = /^hearsay why (.+?)(, and likewise for the others)?$/.exec(advice) ?? []
  return name === undefined ? advice : ['See the explanation for ', <MemberLink name={name} />, rest]
}

function Findings({ label, checks }: { readonly label: string; readonly checks: readonly CheckResult[] }) {
  return (
    <ul class="findings" aria-label={label}>
      {checks.map(({ check, verdict, message, advice }) => (
        <li>
          <Badge tone={toneOf(verdict, TONES)}>{verdict === 'unknown' ? 'skipped' : verdict}</Badge>
          <div>
            <b>{check}:</b> {message}
            {advice !== null && <p class="note">{linkAdvice(advice)}.</p>}
          </div>
        </li>
      ))}
    </ul>
  )
}
