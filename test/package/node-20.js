// On Node 20, whatever needs a newer Node says so.
import assert from 'node:assert/strict';
import { defineTopic, string } from 'flotilla/client';
import { TestConnect } from 'flotilla/connect/testing';
import { defineStreams } from 'flotilla/streams';
import { simulate, TestCluster } from 'flotilla/testing';

const words = defineTopic('words', { key: string(), value: string() });
const application = () => defineStreams('counts', (from) => ({ counts: from.stream(words).groupByKey().count('counts') }));
const uses = [
  () => application().start(),
  () => application().test(),
  () => TestCluster.start(),
  () => simulate({ seeds: 1 }, () => {}),
  () => TestConnect.start({ plugins: [] }),
];
for (const use of uses) await assert.rejects(async () => use(), /needs Node 22 or newer, and this is Node 20/);
