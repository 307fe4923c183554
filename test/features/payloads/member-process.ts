import { type MemberPlan, runMember } from './member.ts'

await runMember(JSON.parse(process.argv[2] ?? '{}') as MemberPlan)
