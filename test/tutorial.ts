/** Reads the tutorial's commands and programs, so that tests run them as they stand. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../scripts/repository.ts';

const page = readFileSync(join(root, 'docs/tutorial.md'), 'utf8');

/** Returns the program that the reader saves under this name, with the addresses of the test's three brokers. */
export function tutorialProgram(name: string, bootstrap: string): string {
  const program = page.split(`as \`${name}\`:`)[1]?.split(/```\w*\n/)[1];
  if (program === undefined) throw new Error(`The tutorial has no program ${name}.`);
  const addresses = bootstrap.split(',');
  return program.replaceAll(/127\.0\.0\.1:710([123])/g, (_, broker) => addresses[broker - 1]!);
}

/** Returns a step's shell commands as one script, and the output that the page shows. */
export function tutorialStep(step: number): { script: string; output: string } {
  const section = page.split('\n## ').find((text) => text.startsWith(`${step}. `));
  if (section === undefined) throw new Error(`The tutorial has no step ${step}.`);
  const blocks = [...section.matchAll(/```(\w*)\n([\s\S]*?)```/g)];
  const textIn = (wanted: string) => blocks.map(([, language, text]) => (language === wanted ? text : '')).join('');
  return { script: textIn('sh'), output: textIn('') };
}
