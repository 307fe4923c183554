import { study as bitcoin } from './bitcoin/study.ts'
import { study as byzantine } from './byzantine/study.ts'
import { study as cassandra } from './cassandra/study.ts'
import { study as consul } from './consul/study.ts'
import { study as contactTracing } from './contact-tracing/study.ts'
import { study as ethereum } from './ethereum/study.ts'
import { study as flashSale } from './flash-sale/study.ts'
import { study as lightning } from './lightning/study.ts'
import { study as liveStreaming } from './live-streaming/study.ts'
import { study as messaging } from './messaging/study.ts'
import { study as multiRegion } from './multi-region/study.ts'
import { study as objectRepair } from './object-repair/study.ts'
import { study as regionalContent } from './regional-content/study.ts'
import { study as rideMatching } from './ride-matching/study.ts'
import type { Study } from './study.ts'
import { study as swimAtScale } from './swim-at-scale/study.ts'

/** All case studies, in the order in which they are listed. */
export const studies: readonly Study[] = [
  cassandra,
  swimAtScale,
  consul,
  bitcoin,
  lightning,
  objectRepair,
  rideMatching,
  ethereum,
  messaging,
  regionalContent,
  liveStreaming,
  flashSale,
  contactTracing,
  multiRegion,
  byzantine,
]
