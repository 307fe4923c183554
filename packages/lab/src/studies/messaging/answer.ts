import { counted, type Measured } from '../measured.ts'

/** One way of forwarding beats another if its delay is below this share of the other's. */
const CLEARLY_FASTER = 0.9

/** Answers the study's question. `hasCompared` says whether the run also compared the ways of forwarding. */
export function answer(measured: Measured, crashes: number, hasCompared: boolean): string[] {
  const { value, percent } = measured
  const [lost, twice, both] = [
    value('lost-messages'),
    value('duplicated-messages'),
    value('delivered-and-expired-messages'),
  ]
  const verdict =
    lost + twice === 0
      ? `Yes: despite ${counted(crashes, 'server failure')}, every message was shown once or reported to its sender as expired.`
      : `No: with ${counted(crashes, 'server failure')}, ${counted(lost, 'message was', 'messages were')} lost without a report, and ${twice} appeared twice.`
  const overlap =
    both === 0
      ? ''
      : ` Another ${both === 1 ? 'one was' : `${both} were`} shown but also reported as expired, because the phone’s acknowledgment did not arrive in time.`
  const redelivered = value('redelivered-messages')
  const repeats =
    redelivered === 0 || twice > 0
      ? ''
      : ` ${counted(redelivered, 'message')} reached a phone more than once, but the phone recognized the id and dropped the copy.`
  return [
    hasCompared ? `${verdict} ${compareForwarding(measured)}` : verdict,
    `Of ${value('written-messages')} messages, ${value('delivered-messages') - both} were shown and ${value('expired-messages') - both} expired.${overlap}${repeats}`,
    `Even without server failures, the baseline lost ${percent('sketch-lost-share')} of the messages without a report. It showed ${percent('sketch-duplicated-share')} more than once, because both of its servers deliver a copy.`,
    ...(hasCompared
      ? [
          `We compared the ways of forwarding without server failures. If busy servers did not forward, 90% of the messages were accepted within ${waitMs(measured, 'home')} ms. With forwarding to a random server, that time was ${waitMs(measured, 'random')} ms, and with forwarding by gossiped capacity it was ${waitMs(measured, 'gossip')} ms.`,
        ]
      : []),
  ]
}

/** Says whether gossiped capacity shortens the time until a message is accepted. */
export function compareForwarding(measured: Measured): string {
  const beats = (other: string): boolean => waitMs(measured, 'gossip') < CLEARLY_FASTER * waitMs(measured, other)
  if (!beats('home')) return 'Forwarding by gossiped capacity does not noticeably shorten the wait for acceptance.'
  return beats('random')
    ? 'Forwarding by gossiped capacity shortens the wait for acceptance, and beats forwarding to a random server.'
    : 'Forwarding shortens the wait for acceptance, but gossiped capacity is no better than picking a random server.'
}

function waitMs({ value }: Measured, variant: string): number {
  return Math.round(value(`${variant}-acceptance-p90-ms`))
}
