import { type ReplicaPlan, runReplica } from './replica.ts'

await runReplica(JSON.parse(process.argv[2] ?? '{}') as ReplicaPlan)
