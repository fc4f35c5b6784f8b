/** The function that consumes the FIFO queue of the check "SQS batch". */
import { Holdfast } from 'holdfast';
import { consumeSteps } from './steps.ts';

const holdfast = new Holdfast();

export const handler = holdfast.handler(consumeSteps(holdfast, `${process.env.RECEIVED}`));
