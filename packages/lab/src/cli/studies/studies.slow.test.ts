import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { runLab } from '../../../../../test/support/run-cli.ts'
import { chooseStudy } from './choose-study.ts'

const folder = mkdtempSync(join(tmpdir(), 'hearsay-study-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

describe('hearsay-lab study', () => {
  it('lists fifteen studies with their durations, or the parameters of one', async () => {
    expect((await runLab(['study', 'list'])).stdout.match(/^[a-z-]+\t\d+ s\t/gm)).toHaveLength(15)
    expect((await runLab(['study', 'list', 'flash-sale'])).stdout).toMatch(/^nodes\t13\t5\t7\t40\t3 to 2000\t/)
  })

  // regression: study-named-by-its-company-suggests-an-unrelated-one
  it('finds and lists each study by the names that the README uses', async () => {
    const { stdout } = await runLab(['study', 'list'])
    for (const [alias, name] of Object.entries({
      S3: 'object-repair',
      Netflix: 'swim-at-scale',
      Uber: 'ride-matching',
      Ringpop: 'ride-matching',
      WhatsApp: 'messaging',
      ShareChat: 'regional-content',
      Hotstar: 'live-streaming',
      Flipkart: 'flash-sale',
      'Aarogya Setu': 'contact-tracing',
    })) {
      const typed = alias.toLowerCase().replace(' ', '-')
      expect([chooseStudy(alias).name, chooseStudy(typed).name]).toEqual([name, name])
      expect(stdout).toMatch(new RegExp(`^${name}\t.*\\b${typed}\\b`, 'm'))
    }
    expect(() => chooseStudy('whatsap')).toThrow('did you mean "whatsapp"?')
    expect(() => chooseStudy('spotify')).toThrow('unknown study "spotify". "hearsay-lab study list" shows all names')
  })

  it('prints the answer and the grouped claims on a terminal, and writes a report with its plot', async () => {
    const args = ['study', 'run', 'flash-sale', '--small', '--nodes', '4', '--claims', '--report', folder]
    const { code, stdout } = await runLab(args, { isTerminal: true })
    expect(code).toBe(0)
    expect(stdout).toMatch(/nodes=4[^]*Guarantees[^]*sold twice.*\s+passes[^]*Figures without a checked source/)
    expect(readFileSync(join(folder, 'flash-sale.html'), 'utf8')).toMatch(/<svg[^]*never-oversold/)
    expect(readFileSync(join(folder, 'flash-sale.svg'), 'utf8')).toMatch(/^<svg /)
  })

  it('prints a header, units and rounded numbers to a pipe', async () => {
    const { stdout } = await runLab(['study', 'run', 'flash-sale', '--small', '--claims'])
    expect(stdout).toMatch(/^STUDY\tCLAIM\tVERDICT\tMEASURED\t95 % INTERVAL\tCLAIMED\tACCEPTED\tKIND\n/)
    expect(stdout).toMatch(
      /\tsketch-starts-on-time\tnot comparable, .*\t[\d.]{1,5} %\t.*\tat least 99.7 %\tunchecked\n/,
    )
  })

  it('prints the unsourced figures and the totals only with --claims', async () => {
    const args = ['study', 'run', 'flash-sale', '--small']
    const { stdout, stderr } = await runLab(args)
    expect(stderr).not.toContain('Guarantees:')
    expect(stdout).toContain('never-oversold')
    expect(stdout).not.toContain('unchecked')
    expect((await runLab([...args, '--claims'])).stderr).toMatch(/^Guarantees: \d+ of \d+ pass$/m)
  })

  it('refuses a size that would not fit in memory', async () => {
    const { code, stderr } = await runLab(['study', 'run', 'flash-sale', '--nodes', '2000'])
    expect([code, stderr]).toEqual([2, expect.stringMatching(/\d+ nodes would fit/)])
  })
})
