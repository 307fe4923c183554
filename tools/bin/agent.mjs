#!/usr/bin/env node
// @ts-check
// What `npx hearsay-agent` runs in a clone and after an install from Git.
import { launch } from './launch.mjs'

await launch('agent')
