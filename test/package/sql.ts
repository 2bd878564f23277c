/** Compiled and run in a project that has installed the package. It needs the types of `flotilla/sql`. */
import { Decimal, defineAggregate } from 'flotilla/sql';

const cents = defineAggregate({
  name: 'cents',
  doc: 'Adds up cents.',
  signature: '(BIGINT) => DECIMAL(20, 2)',
  initial: () => 0n,
  add: (sum, more: bigint) => sum + more,
  merge: (earlier, later) => earlier + later,
  result: (sum) => new Decimal(sum, 2),
});

console.log(`sql: ${cents.name}`);
