#!/usr/bin/env node
// @ts-check
// What `npx hearsay-lab` runs in a clone and after an install from Git.
import { launch } from './launch.mjs'

await launch('lab')
