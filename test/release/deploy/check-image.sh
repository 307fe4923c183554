#!/bin/sh
# Runs inside a container whose agent has a data directory. Checks the command, a durable store and the dashboard.
set -eu
timeout 60 sh -c 'until hearsay members; do sleep 1; done' </dev/null
hearsay store set greeting hello --store check </dev/null
test "$(hearsay store get greeting --store check </dev/null)" = hello
node --input-type=module --eval "
  for (const path of ['', 'main.js', 'main.css']) {
    const { status } = await fetch('http://127.0.0.1:8500/ui/' + path)
    if (status !== 200) throw new Error('/ui/' + path + ' has status ' + status)
  }"
