/** A vitest reporter that prints why a test failed at once. The default one waits for the end of a suite, which can take an hour. */
export default class EarlyFailures {
  onTestModuleEnd(module) {
    const tests = [...module.children.allTests('failed')].flatMap((test) => test.result().errors ?? [])
    const suites = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors())
    for (const error of [...suites, ...tests]) process.stdout.write(`${error.stack ?? error.message}\n`)
  }
}
