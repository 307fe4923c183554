/** The report's style sheet, covering light and dark modes, narrow screens and print. */
export const STYLE = `
:root {
  --page: #f6f7f9; --card: #ffffff; --text: #1a2230; --quiet: #566072; --line: #d5dae2;
  --band: #d9e6f8; --accent: #c96a00;
  --published: #8a4500; --measured: #0b4aa2;
  --passes: #14632f; --passes-back: #dff3e5; --fails: #a3160d; --fails-back: #fde4e1; --open: #4d4a7a; --open-back: #e9e8f7;
}
@media (prefers-color-scheme: dark) {
  :root {
    --page: #10141a; --card: #1a2029; --text: #e8ecf2; --quiet: #a3adbd; --line: #353e4c;
    --band: #20354f; --accent: #ffb868;
    --published: #ffb868; --measured: #86bdff;
    --passes: #7fdc9f; --passes-back: #173524; --fails: #ff9b92; --fails-back: #45201d; --open: #c1bdf5; --open-back: #2b2947;
  }
}
* { box-sizing: border-box; }
body { margin: 0 auto; max-width: 1180px; padding: 2rem 1.25rem 4rem; background: var(--page); color: var(--text);
  font: 16px/1.5 system-ui, sans-serif; }
h1 { font-size: 2rem; line-height: 1.2; margin: 0 0 .25rem; letter-spacing: -.015em; }
h2 { font-size: 1.4rem; line-height: 1.25; margin: 0; letter-spacing: -.01em; }
h3 { font-size: 1.1rem; margin: 1.8rem 0 0; font-weight: 600; }
p { margin: .4rem 0; }
code { font: .92em ui-monospace, monospace; }
a { color: var(--measured); }
a:focus-visible, .scroll:focus-visible { outline: 2px solid var(--measured); outline-offset: 2px; }
header > p, .quiet, .source { color: var(--quiet); }
.source { font-size: .92rem; }
.warning { background: var(--fails-back); color: var(--text) !important; border-left: 4px solid var(--fails); padding: .5rem .8rem; }
.tiles { list-style: none; padding: 0; margin: 1.5rem 0; display: flex; flex-wrap: wrap; gap: .75rem; }
.tile { flex: 1 1 8rem; padding: .7rem 1rem .8rem; border-radius: .6rem; display: flex; flex-direction: column; }
.tile b { font-size: 2.2rem; line-height: 1.1; font-variant-numeric: tabular-nums; }
.passes.tile, .passes.badge { background: var(--passes-back); color: var(--passes); }
.fails.tile, .fails.badge { background: var(--fails-back); color: var(--fails); }
.open.tile, .open.badge { background: var(--open-back); color: var(--open); }
.badge { display: inline-block; padding: .05rem .55rem; border-radius: 1rem; font-size: .85rem; font-weight: 600; white-space: nowrap; }
table { border-collapse: collapse; font-variant-numeric: tabular-nums; }
th { text-align: left; font-weight: 600; }
.contents { width: 100%; background: var(--card); border: 1px solid var(--line); border-radius: .6rem; border-spacing: 0; border-collapse: separate; }
.contents th, .contents td { padding: .45rem .9rem; vertical-align: top; }
.contents tbody th, .contents tbody td { border-top: 1px solid var(--line); }
.contents tbody th { white-space: nowrap; }
section { background: var(--card); border: 1px solid var(--line); border-radius: .8rem; padding: 1.4rem 1.5rem 1.6rem; margin-top: 1.5rem; }
.setup { display: flex; flex-wrap: wrap; gap: .4rem 1.6rem; margin: .8rem 0 0; font-size: .9rem; }
.setup div { display: flex; gap: .45rem; }
.setup dt { color: var(--quiet); } .setup dt::after { content: ":"; }
.setup dd { margin: 0; }
figure { margin: 1.5rem 0 0; }
.chart svg { display: block; width: 100%; max-width: 720px; height: auto; }
.chart > svg + svg { display: none; }
.beside { display: grid; grid-template-columns: minmax(0, 3fr) minmax(0, 2fr); gap: 1rem 1.5rem; align-items: start; }
.scroll { overflow: auto; max-height: 25rem; border: 1px solid var(--line); border-radius: .4rem; }
.numbers { width: 100%; font-size: .85rem; }
.numbers th, .numbers td { padding: .2rem .7rem; border-top: 1px solid var(--line); text-align: right; vertical-align: bottom; }
.numbers thead th { position: sticky; top: 0; background: var(--card); border-top: 0; box-shadow: 0 1px var(--line); }
.wide { overflow-x: auto; }
.claims { width: 100%; font-size: .9rem; }
.claims th, .claims td { padding: .5rem .9rem .5rem 0; border-top: 1px solid var(--line); vertical-align: top; }
.claims tbody th { font-weight: 400; width: 50%; min-width: 16rem; }
.claims p { margin: .15rem 0 0; }
.answer { font-size: 1.05rem; max-width: 50rem; }
@media (max-width: 50rem) {
  .beside { grid-template-columns: minmax(0, 1fr); }
  section { padding: 1rem; }
  .contents th:nth-child(2), .contents td:nth-child(2) { display: none; }
  .contents .badge { white-space: normal; }
}
@media screen and (max-width: 36rem) {
  body { padding: 1rem .5rem 2rem; overflow-wrap: break-word; }
  h1 { font-size: 1.6rem; }
  section { padding: .8rem; }
  .chart > svg { display: none; } .chart > svg + svg { display: block; }
  .numbers { font-size: .75rem; } .numbers th, .numbers td { padding: .2rem; font-weight: 400; }
  .contents tbody th { white-space: normal; }
  .claims thead, .claims td:empty { display: none; }
  .claims tr { display: block; padding: .5rem 0; border-top: 1px solid var(--line); }
  .claims tbody th, .claims td { display: block; width: auto; min-width: 0; padding: 0; border: 0; }
  .claims td::before { content: attr(data-title) ": "; color: var(--quiet); }
}
@media print {
  :root { --page: #fff; --card: #fff; --text: #000; --quiet: #444; --line: #bbb; --band: #e6eef9; --accent: #c96a00;
    --published: #8a4500; --measured: #0b4aa2; --passes: #14632f; --passes-back: #fff; --fails: #a3160d; --fails-back: #fff;
    --open: #4d4a7a; --open-back: #fff; }
  body { max-width: none; padding: 0; font-size: 10.5pt; }
  section { border: 0; padding: 0; margin-top: 2rem; }
  .tile, .badge { border: 1px solid currentcolor; }
  .scroll { max-height: none; overflow: visible; border: 0; }
  .numbers thead th { position: static; }
  .beside { grid-template-columns: minmax(0, 1fr) minmax(0, 1fr); }
  .numbers, .claims { font-size: 7.5pt; } .numbers th, .numbers td { padding: .15rem .4rem; }
  figure, tr, .tiles { break-inside: avoid; } h2 { break-after: avoid; }
}
`
