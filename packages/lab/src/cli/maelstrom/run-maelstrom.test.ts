import { describe, expect, it } from 'vitest'
import { runLab } from '../../../../../test/support/run-cli.ts'
import { UNSUPPORTED_WORKLOADS } from '../../maelstrom/index.ts'
import { EXIT } from '../../../../agent/src/cli/exit-codes.ts'

function lines(...bodies: readonly object[]): Uint8Array[] {
  return bodies.map((body) => Buffer.from(`${JSON.stringify({ src: 'c1', dest: 'n1', body })}\n`))
}

const INIT = { type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n1'] }

describe('hearsay-lab maelstrom', () => {
  it('responds on standard output, warns on standard error, and exits when its input closes', async () => {
    const input = [
      ...lines(INIT, { type: 'broadcast', msg_id: 2, message: 7 }),
      Buffer.from('nonsense\n'),
      ...lines({ type: 'read', msg_id: 3 }),
    ]
    const { code, stdout, stderr } = await runLab(['maelstrom', 'broadcast'], { input })
    expect(stdout.trim().split('\n')).toEqual([
      '{"src":"n1","dest":"c1","body":{"type":"init_ok","in_reply_to":1}}',
      '{"src":"n1","dest":"c1","body":{"type":"broadcast_ok","in_reply_to":2}}',
      '{"src":"n1","dest":"c1","body":{"type":"read_ok","messages":[7],"in_reply_to":3}}',
    ])
    expect([code, stderr]).toEqual([0, 'hearsay-lab: ignored a malformed line: invalid JSON\n'])
  })

  it.each(Object.keys(UNSUPPORTED_WORKLOADS))('rejects %s and explains why gossip cannot pass it', async (workload) => {
    const { code, stdout, stderr } = await runLab(['maelstrom', workload])
    expect([code, stdout]).toEqual([EXIT.refused, ''])
    expect(stderr).toBe(`hearsay-lab: the workload ${workload} is not supported: ${UNSUPPORTED_WORKLOADS[workload]}\n`)
  })

  it('lists the available workloads for an unknown one', async () => {
    const { code, stderr } = await runLab(['maelstrom', 'brodcast'])
    expect(code).toBe(EXIT.usage)
    expect(stderr).toContain(
      'unknown workload "brodcast"; did you mean "broadcast"? Available workloads: echo, unique-ids,',
    )
  })

  it.each(['-1', 'x', '60001', '61s', ''])('rejects --batch=%s', async (batch) => {
    const { code, stderr } = await runLab(['maelstrom', 'broadcast', `--batch=${batch}`])
    expect(code).toBe(EXIT.usage)
    expect(stderr).toContain('It must be a duration')
  })

  it('starts its help with examples', async () => {
    const { code, stdout } = await runLab(['maelstrom', '--help'])
    expect([code, stdout.split('\n')[0]]).toEqual([0, 'Examples:'])
  })
})
