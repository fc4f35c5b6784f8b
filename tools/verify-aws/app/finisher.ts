/** The function that goes on with a claim which another function has taken. It also has a URL. */
import { Holdfast } from 'holdfast';
import { answer, type Request } from './answer.ts';
import { type ClaimStep, runClaimStep } from './claim-steps.ts';

const holdfast = new Holdfast();

export const handler = holdfast.handler(async (event: ClaimStep | Request) =>
  'claim' in event ? runClaimStep(holdfast, event) : answer(holdfast, event),
);
