/** The feature levels that the brokers support, and the level that the cluster uses. */
import { FlotillaError } from '../../base/errors.ts';
import type { BrokerReportResult } from '../health/reports.ts';

export interface FeatureDescription {
  /** The level that the cluster uses. Undefined if no broker has responded. */
  readonly finalized: number | undefined;
  /** The highest level that all brokers support. Undefined if any broker did not respond. */
  readonly available: number | undefined;
  /** All brokers, sorted by id. */
  readonly brokers: readonly BrokerFeatures[];
}

/** A broker's release, and the range of levels that it supports. They are null if it did not respond. */
export interface BrokerFeatures {
  readonly brokerId: number;
  readonly release: string | null;
  readonly min: number | null;
  readonly max: number | null;
  /** Why the broker did not respond. Null if it did. */
  readonly error: string | null;
}

export function featuresOf(results: readonly BrokerReportResult[]): FeatureDescription {
  const levels = results.flatMap(({ report }) => (report instanceof FlotillaError ? [] : report.featureLevel));
  const brokers = results.map(brokerFeatures);
  const maxima = brokers.flatMap(({ max }) => max ?? []);
  return {
    finalized: levels.length === 0 ? undefined : Math.max(...levels),
    available: maxima.length < brokers.length || maxima.length === 0 ? undefined : Math.min(...maxima),
    brokers,
  };
}

function brokerFeatures({ brokerId, report }: BrokerReportResult): BrokerFeatures {
  if (report instanceof FlotillaError) return { brokerId, release: null, min: null, max: null, error: report.message };
  const { release, features } = report;
  return { brokerId, release, min: features.min, max: features.max, error: null };
}
