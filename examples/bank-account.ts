/**
 * Event sourcing. The topic stores every event of an account instead of its balance. Any process can compute the balance from the events,
 * either the current one or the one after an earlier event. Run it twice: the second run starts from the events of the first.
 *
 *   node examples/bank-account.ts
 *
 * FLOTILLA_BOOTSTRAP sets the brokers (default 127.0.0.1:7101).
 */
import { type Client, connect, defineTopic, json, type Producer, string } from 'flotilla/client';

interface Event {
  readonly type: 'deposited' | 'withdrawn';
  readonly euros: number;
}

const { FLOTILLA_BOOTSTRAP: bootstrap = '127.0.0.1:7101' } = process.env;
const accountEvents = defineTopic('account-events', { key: string(), value: json<Event>() });

/** The accounts, computed from their events. Only one process at a time may change an account. */
class Bank {
  readonly history = new Map<string, Event[]>();
  readonly #producer: Producer;

  private constructor(producer: Producer) {
    this.#producer = producer;
  }

  /** Reads all events. */
  static async open(client: Client): Promise<Bank> {
    const bank = new Bank(client.producer());
    for await (const { key, value } of client.consumer({ topics: [accountEvents.name], from: 'beginning', until: 'end' })) {
      bank.#apply(accountEvents.key.decode(key), accountEvents.value.decode(value));
    }
    return bank;
  }

  /** @param events How many of the account's events to include. Default: all. */
  balance(account: string, events?: number): number {
    const happened = this.history.get(account)?.slice(0, events) ?? [];
    return happened.reduce((sum, { type, euros }) => (type === 'deposited' ? sum + euros : sum - euros), 0);
  }

  deposit(account: string, euros: number): Promise<void> {
    return this.#record(account, { type: 'deposited', euros });
  }

  async withdraw(account: string, euros: number): Promise<void> {
    const balance = this.balance(account);
    if (euros > balance) throw new Error(`${account} has ${balance} euros, not ${euros}`);
    await this.#record(account, { type: 'withdrawn', euros });
  }

  /**
   * Applies the event immediately, so that the next decision sees it. If this throws, open the bank again, because only the log shows
   * whether the event was stored.
   */
  async #record(account: string, event: Event): Promise<void> {
    this.#apply(account, event);
    await this.#producer.send(accountEvents, { key: account, value: event });
  }

  #apply(account: string, event: Event): void {
    const events = this.history.get(account);
    if (events) events.push(event);
    else this.history.set(account, [event]);
  }
}

await using client = await connect({ bootstrap });
const forever = { 'retention.ms': '-1', 'retention.bytes': '-1' };
await client.admin.createTopic({ name: accountEvents.name, partitions: 3, configs: forever, ifNotExists: true });

const bank = await Bank.open(client);
console.log(`ada begins with ${bank.balance('ada')} euros`);
await bank.deposit('ada', 100);
// Two concurrent withdrawals. On the first run, the balance covers only one.
const withdrawals = await Promise.allSettled([bank.withdraw('ada', 70), bank.withdraw('ada', 70)]);
for (const { status } of withdrawals) console.log(`withdrawing 70: ${status === 'fulfilled' ? 'done' : 'refused'}`);

// This could be another process, or this one after a crash.
const rebuilt = await Bank.open(client);
const events = rebuilt.history.get('ada')?.length ?? 0;
console.log(`rebuilt from ${events} events: ${rebuilt.balance('ada')} euros, and ${rebuilt.balance('ada', events - 1)} one event before`);
