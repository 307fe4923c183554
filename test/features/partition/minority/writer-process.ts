import { runWriter, type WriterPlan } from './writer.ts'

await runWriter(JSON.parse(process.argv[2] ?? '{}') as WriterPlan)
