/** A record of a DynamoDB stream, with the members that are used here. */
export interface StreamRecord {
  readonly eventName?: string;
  readonly dynamodb?: {
    /** Epoch seconds. */
    readonly ApproximateCreationDateTime?: number;
    readonly Keys?: Image;
    readonly NewImage?: Image;
    readonly OldImage?: Image;
    readonly SequenceNumber?: string;
    readonly StreamViewType?: string;
  };
  readonly userIdentity?: { readonly type?: string; readonly principalId?: string };
}

/** A row in DynamoDB's notation. */
export type Image = Readonly<Record<string, ImageValue>>;

/** A value in DynamoDB's notation. It has exactly one of these members, named after its type. */
interface ImageValue {
  readonly S?: string;
  readonly N?: string;
  readonly BOOL?: boolean;
  readonly NULL?: boolean;
  readonly L?: readonly ImageValue[];
  readonly M?: Image;
}

export interface StreamEvent {
  readonly Records: readonly StreamRecord[];
}

/** Response to Lambda: the record from which to deliver the batch again, if any. */
export interface BatchResponse {
  readonly batchItemFailures: readonly { readonly itemIdentifier: string }[];
}

/** Identity in the records of rows that DynamoDB deleted because of their time to live. */
export const TIME_TO_LIVE_IDENTITY = {
  type: 'Service',
  principalId: 'dynamodb.amazonaws.com',
} as const;

/** True if DynamoDB deleted the row because of its time to live. */
export function isTimeToLiveDeletion({ eventName, userIdentity }: StreamRecord): boolean {
  return (
    eventName === 'REMOVE' &&
    userIdentity?.type === TIME_TO_LIVE_IDENTITY.type &&
    userIdentity.principalId === TIME_TO_LIVE_IDENTITY.principalId
  );
}

export function textOf(image: Image | undefined, name: string): string | undefined {
  return image?.[name]?.S;
}

/**
 * Returns a whole number, or `undefined` if there is none that JavaScript can represent exactly.
 */
export function integerOf(image: Image | undefined, name: string): number | undefined {
  const text = image?.[name]?.N;
  const number = text === undefined ? Number.NaN : Number(text);
  return Number.isSafeInteger(number) ? number : undefined;
}
