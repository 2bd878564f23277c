import { expect, it } from 'vitest';
import { loadConfig } from '../../../src/broker/config/config.ts';
import { planSettings } from '../../../src/features/backups/restore/settings.ts';
import { applyRecords, emptyImage } from '../../../src/metadata/apply.ts';
import type { MetadataRecord } from '../../../src/metadata/records.ts';

const config = loadConfig({ set: ['node.id=1'] });
const operator = { principal: 'User:admin', host: '10.0.0.1', claimedGroups: [] };
const imageAt = (level: number, ...records: MetadataRecord[]) =>
  applyRecords(emptyImage, 1, [{ type: 'featureLevel', level }, ...records]).image;

it("a cluster below the backup's feature level refuses it, because its brokers may not read the records", () => {
  const subscription = { type: 'metricsSubscription', name: 'all', configs: new Map([['metrics', '*']]) } as const;
  const stored = imageAt(18, subscription);
  expect(() => planSettings(config, imageAt(17), stored, '', operator)).toThrow(/needs feature level 18.*flotilla feature upgrade/);
  expect(planSettings(config, imageAt(18), stored, '', operator).records).toEqual([subscription]);
  expect(planSettings(config, imageAt(18), imageAt(15), '', operator).records).toEqual([]);
});
