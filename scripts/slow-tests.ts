/** Test files that take too long for `npm test`. `npm run ci:extra` runs them, and so does `npx vitest run FILE`. */
export const slowTests: readonly string[] = [
  'test/model/model.test.ts',
  'test/broker/leader-spread.test.ts',
  'test/storage/corruption/corruption.test.ts',
  'test/storage/cleaning-crashes.test.ts',
];
