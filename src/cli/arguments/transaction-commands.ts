/** The commands about transactions, their arguments and options: part of program.ts's tree. */
import type { Command } from 'commander';
import { type Choose, examples } from './choose.ts';
import * as value from './options.ts';

export function defineTransactions(program: Command, choose: Choose): void {
  const txn = program.command('txn').description('transactions: which are open, where they write, and aborting one');
  const id = () => program.createArgument('<id>', 'the transactional id').argParser(value.filled);
  const load = () => import('../commands/txn.ts');
  txn
    .command('list')
    .description('the open transactions, oldest first')
    .option('--all', 'also the transactional ids that have none open')
    .addHelpText('after', examples('flotilla txn list', "flotilla txn list --json | jq '.[] | select(.ageMs > 60000).transactionalId'"))
    .action((options) => choose(async (session) => (await load()).listTransactions(session, options)));
  txn
    .command('describe')
    .addArgument(id())
    .description('the newest transaction of an id: its state, age, timeout and partitions')
    .addHelpText('after', examples('flotilla txn describe billing-1', 'flotilla txn describe billing-1 --json | jq .state'))
    .action((name) => choose(async (session) => (await load()).describeTransaction(session, name)));
  txn
    .command('abort')
    .addArgument(id())
    .description('aborts the open transaction of an id, as its timeout would; its producer gets an error')
    .addHelpText('after', examples('flotilla txn abort billing-1'))
    .action((name) => choose(async (session) => (await load()).abortTransaction(session, name)));
}
