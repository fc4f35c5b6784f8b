import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, relative } from 'node:path';

/**
 * Writes a line for each cause of a failed run beside its JSON report, for the end of a build's log.
 * The report has neither unhandled errors nor those of a suite's hooks.
 */
export default class CauseReporter {
  #path = '';

  onInit(vitest) {
    this.#path = `${vitest.config.outputFile.json}.causes`;
  }

  onTestRunEnd(modules, unhandledErrors) {
    const lines = [
      ...unhandledErrors.map((error) =>
        describe(`unhandled in ${relative('.', error.VITEST_TEST_PATH ?? 'the runner')}`, error),
      ),
      ...modules.flatMap(listCauses),
    ];
    mkdirSync(dirname(this.#path), { recursive: true });
    writeFileSync(this.#path, lines.join(''));
  }
}

function listCauses(module) {
  const path = relative('.', module.moduleId);
  return [
    ...[module, ...module.children.allSuites()].flatMap((suite) =>
      suite.errors().map((error) => describe(path, error)),
    ),
    ...[...module.children.allTests('failed')].map((test) =>
      describe(`${path} > ${test.fullName}`, test.result().errors[0]),
    ),
  ];
}

function describe(place, { message = '', stack = '' }) {
  const frame = /^\s+(at .*)/m.exec(stack)?.[1] ?? '';
  return `${place}: ${message.split('\n')[0].slice(0, 300)} ${frame}\n`;
}
