/**
 * Decompresses to the start of `output`, and returns the size. It returns {@link DECLINED} or a size above `limit` if there is no result.
 * It may throw only what its one-shot codec throws.
 */
export type Decoder = (bytes: Uint8Array, output: DataView, limit: number) => number;

export const DECLINED = -1;

/** A decoder may write this far past its limit. */
export const SLACK_BYTES = 8;
