import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { DataFolder } from './data-folder.ts'
import { loadRegions } from './regions.ts'

const folder = mkdtempSync(join(tmpdir(), 'hearsay-data-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

function readCsv(text: string): unknown {
  writeFileSync(join(folder, 'a.csv'), text)
  return new DataFolder(folder).csv('a.csv', 2, (row) => [row.text('name'), row.integer('count', 0, 9)])
}

describe('a data folder', () => {
  it('parses a CSV file', () => {
    expect(readCsv('name,count\r\n"a, b",1\r\nc,2\r\n')).toEqual([
      ['a, b', 1],
      ['c', 2],
    ])
  })

  it.each([
    'name,count\na,1\nb,2',
    'name,count\n\na,1\r\nb,2\n,\n\n',
    '\ufeffName, Count\na, 1\nb, 2\n',
    '"name";"count"\na;1\nb;2\n',
    'name\tcount\na\t1\nb\t2\n',
  ])('parses %j', (text) => {
    expect(readCsv(text)).toEqual([
      ['a', 1],
      ['b', 2],
    ])
  })

  it('reads decimal commas in a file with semicolons, and rejects a point that may separate thousands', () => {
    const read = (text: string): unknown => {
      writeFileSync(join(folder, 'c.csv'), text)
      return new DataFolder(folder).csv('c.csv', 1, (row) => [
        row.number('lat', -90, 90),
        row.number('lon', -2000, 2000),
      ])
    }
    expect(read('Lat;Lon\n40,634;-74,051\n')).toEqual([[40.634, -74.051]])
    expect(read('Lat;Lon\n40.634;-74.051\n')).toEqual([[40.634, -74.051]])
    expect(() => read('Lat;Lon\n40;1.013\n')).toThrow('"lon" is "1.013", which may mean 1013')
    expect(() => read('Lat;Lon\n40,634;-74.051\n')).toThrow('other numbers have a decimal comma')
  })

  it('reads the last line of a file without a final line break', () => {
    writeFileSync(join(folder, 'd.txt'), '\ufeff1\r\n\r\n2')
    expect(new DataFolder(folder).lines('d.txt', 2, Number)).toEqual([1, 2])
  })

  it.each([
    ['name,count\na,1\nb,x\n', 'a.csv:3: "count" is "x", but must be a number from 0 to 9'],
    ['name,count\na,1.5\nb,1\n', 'a.csv:2: "count" is 1.5, but must be an integer'],
    ['name,count\na,\nb,1\n', 'a.csv:2: "count" is empty'],
    ['count,name\n#DIV/0!,a\n1,b\n2,c\n', 'a.csv:2: "count" is "#DIV/0!"'],
    ['name,total\na,1\nb,1\n', 'a.csv:2: the header has no column "count"'],
    ['name,count\na,1\nb\n', 'a.csv:3: Invalid Record Length'],
    ['name,count,Count\na,1,2\nb,1,2\n', 'the header has the column "count" twice'],
    ['name;count\na;1,000\nb;1\n', 'a.csv:2: "count" is "1,000", but must be an integer without a thousands'],
    ['name,count\na,1\n', 'a.csv:2: the file is truncated: it must have at least 3 lines'],
    ['', 'a.csv:1: '],
  ])('names the file and line of the problem in %j', (text, message) => {
    expect(() => readCsv(text)).toThrow(message)
  })

  it('names a missing file, and the line that a parser rejects', () => {
    const data = new DataFolder(folder)
    expect(() => data.binary('none.bin', () => 0)).toThrow(
      'none.bin: no such file; add the file, or run without --data',
    )
    writeFileSync(join(folder, 'b.txt'), '1\n{\n')
    expect(() => data.lines('b.txt', 1, (line) => JSON.parse(line) as unknown)).toThrow('b.txt:2: ')
  })

  it('records the files that generated input replaces', () => {
    const data = new DataFolder()
    const { names, latencyMs } = loadRegions(data, 22)
    expect([...data.generatedFiles]).toEqual(['azure-rtt-ms.csv'])
    expect(new Set(names).size).toBe(22)
    expect(latencyMs('east-us', 'west-europe')).toBeLessThan(latencyMs('east-us', 'australia-east'))
  })
})
