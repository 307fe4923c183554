import { respondToParent } from '../../support/run-in-child.ts'
import { runCampaign } from './campaign.ts'

/** Runs a campaign in its own process, where garbage collection can be forced. */
await respondToParent(runCampaign)
