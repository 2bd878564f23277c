/**
 * Reads OpenTelemetry's MetricsData (opentelemetry/proto/metrics/v1/metrics.proto), as far as gauges and sums need it. Points stay encoded
 * until they are asked for, so those beyond a limit cost little.
 */
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { FlotillaError } from '../../base/errors.ts';

export type Attribute = readonly [key: string, value: string];

export interface OtlpMetric {
  readonly name: string;
  /** `counter` is a cumulative sum that only rises. `other` is a histogram, a summary or a sum of deltas. */
  readonly kind: 'gauge' | 'counter' | 'other';
  /** Returns the attributes of the metric's resource. */
  readonly resource: () => readonly Attribute[];
  /** The encoded data points, which {@link OtlpReader.point} decodes unless the kind is `other`. */
  readonly points: readonly Uint8Array[];
}

export interface OtlpPoint {
  readonly attributes: readonly Attribute[];
  /** NaN if the client has measured nothing. */
  readonly value: number;
}

const tag = (field: number, type = WireType.LengthDelimited) => field * 8 + type;

const MetricsData = { resourceMetrics: tag(1) };
const ResourceMetrics = { resource: tag(1), scopeMetrics: tag(2) };
const Resource = { attributes: tag(1) };
const ScopeMetrics = { metrics: tag(2) };
const Metric = { name: tag(1), gauge: tag(5), sum: tag(7), others: [tag(9), tag(10), tag(11)] };
/** The fields of Gauge, Sum and the other data messages, which all have their points in field 1. */
const Data = { points: tag(1), temporality: tag(2, WireType.Varint), isMonotonic: tag(3, WireType.Varint) };
const Point = { double: tag(4, WireType.Bit64), int: tag(6, WireType.Bit64), attributes: tag(7), flags: tag(8, WireType.Varint) };
const KeyValue = { key: tag(1), value: tag(2) };
const AnyValue = { string: tag(1), bool: tag(2, WireType.Varint), int: tag(3, WireType.Varint), double: tag(4, WireType.Bit64) };

const CUMULATIVE = 2;
const NO_RECORDED_VALUE = 1;

/** Reads one push. Its methods throw if the bytes are not valid Protobuf, and MESSAGE_TOO_LARGE once they have read `maxFields`. */
export class OtlpReader {
  #fieldsLeft: number;

  constructor(maxFields: number) {
    this.#fieldsLeft = maxFields;
  }

  *metrics(bytes: Uint8Array): Generator<OtlpMetric> {
    for (const resourceMetrics of this.#repeated(bytes, MetricsData.resourceMetrics)) {
      let attributes: readonly Attribute[] | undefined;
      const resource = () => {
        attributes ??= this.#repeated(resourceMetrics, ResourceMetrics.resource).flatMap((each) =>
          this.#repeated(each, Resource.attributes).map((pair) => this.#attribute(pair)),
        );
        return attributes;
      };
      for (const scope of this.#repeated(resourceMetrics, ResourceMetrics.scopeMetrics))
        for (const metric of this.#repeated(scope, ScopeMetrics.metrics)) yield this.#metric(metric, resource);
    }
  }

  #metric(bytes: Uint8Array, resource: OtlpMetric['resource']): OtlpMetric {
    let name = '';
    let data: Pick<OtlpMetric, 'kind' | 'points'> = { kind: 'other', points: [] };
    this.#eachField(bytes, (field, reader) => {
      if (field === Metric.name) name = reader.string();
      else if (field === Metric.sum) data = this.#sum(reader.bytes());
      else if (field === Metric.gauge) data = { kind: 'gauge', points: this.#repeated(reader.bytes(), Data.points) };
      else if (Metric.others.includes(field)) data = { kind: 'other', points: this.#repeated(reader.bytes(), Data.points) };
    });
    return { name, resource, kind: data.kind, points: data.points };
  }

  #sum(bytes: Uint8Array): Pick<OtlpMetric, 'kind' | 'points'> {
    const points: Uint8Array[] = [];
    let isCumulative = false;
    let isMonotonic = false;
    this.#eachField(bytes, (field, reader) => {
      if (field === Data.points) points.push(reader.bytes());
      else if (field === Data.temporality) isCumulative = reader.int32() === CUMULATIVE;
      else if (field === Data.isMonotonic) isMonotonic = reader.bool();
    });
    return { kind: !isCumulative ? 'other' : isMonotonic ? 'counter' : 'gauge', points };
  }

  point(bytes: Uint8Array): OtlpPoint {
    const attributes: Attribute[] = [];
    let value = Number.NaN;
    let flags = 0;
    this.#eachField(bytes, (field, reader) => {
      if (field === Point.attributes) attributes.push(this.#attribute(reader.bytes()));
      else if (field === Point.double) value = reader.double();
      else if (field === Point.int) value = Number(reader.sfixed64());
      else if (field === Point.flags) flags = reader.uint32();
    });
    return { attributes, value: (flags & NO_RECORDED_VALUE) === 0 ? value : Number.NaN };
  }

  /** Decodes a key and its value. A value that is a list, a map or bytes becomes the empty string. */
  #attribute(bytes: Uint8Array): Attribute {
    let key = '';
    let value = '';
    this.#eachField(bytes, (field, pair) => {
      if (field === KeyValue.key) key = pair.string();
      if (field !== KeyValue.value) return;
      this.#eachField(pair.bytes(), (kind, reader) => {
        if (kind === AnyValue.string) value = reader.string();
        else if (kind === AnyValue.bool) value = String(reader.bool());
        else if (kind === AnyValue.int) value = String(reader.int64());
        else if (kind === AnyValue.double) value = String(reader.double());
      });
    });
    return [key, value];
  }

  #repeated(bytes: Uint8Array, wanted: number): Uint8Array[] {
    const found: Uint8Array[] = [];
    this.#eachField(bytes, (field, reader) => {
      if (field === wanted) found.push(reader.bytes());
    });
    return found;
  }

  /** Calls `visit` for each field of a message, and skips the field if `visit` does not read it. */
  #eachField(bytes: Uint8Array, visit: (field: number, reader: BinaryReader) => void): void {
    if (bytes.length === 0) return;
    const reader = new BinaryReader(bytes);
    while (reader.pos < reader.len) {
      if (this.#fieldsLeft-- === 0) throw new FlotillaError('MESSAGE_TOO_LARGE', 'The metrics have too many fields.');
      const [number, type] = reader.tag();
      const start = reader.pos;
      visit(tag(number, type), reader);
      if (reader.pos === start) reader.skip(type, number);
    }
  }
}
