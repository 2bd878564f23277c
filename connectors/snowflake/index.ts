/** Snowflake's own sink connectors. docs/connect/snowflake.md is the manual. */
import { defineSink } from 'flotilla/connect';
import { Account } from './account.ts';
import { configProblems, SETTINGS } from './settings.ts';
import { Writer } from './writer.ts';

const TESTED = "Tested against a mock only, and not against Snowflake's service.";
const SCHEMATIZATION = 'snowflake.enable.schematization';

function sinkWith(name: string, javaClass: string, doc: string, hasColumns: boolean) {
  return defineSink<typeof SETTINGS, Writer>({
    name,
    classes: [`com.snowflake.kafka.connector.${javaClass}`],
    doc: `${doc} ${TESTED}`,
    config: { ...SETTINGS, [SCHEMATIZATION]: { ...SETTINGS[SCHEMATIZATION], default: hasColumns } } as typeof SETTINGS,
    guarantee: 'exactly-once',
    check: configProblems,
    validate: (context) => new Account(context).check(),
    batchSize: () => 2_000,
    async open(context) {
      const account = new Account(context);
      await account.connect();
      return new Writer(context, account);
    },
    write: (records, _, writer) => writer.write(records),
    flush: (_, writer) => writer.flush(),
    held: (writer) => writer.held(),
    release: (partition, writer) => writer.release(partition),
  });
}

export const snowflakeSink = sinkWith(
  'snowflake-sink',
  'SnowflakeStreamingSinkConnector',
  'Streams records into tables of Snowflake.',
  true,
);
export const snowflakeClassicSink = sinkWith(
  'snowflake-classic-sink',
  'SnowflakeSinkConnector',
  "The same as snowflake-sink, for the older connector's configuration, which puts each value into one column by default.",
  false,
);
