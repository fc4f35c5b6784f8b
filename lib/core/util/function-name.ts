/** CloudFormation's random end of a name, with the CDK's hash before it. It looks like no word. */
const GENERATED_END = /(?<=-.+?)([0-9A-F]{8})?-(?=\w*(\d|[A-Z]{2}))[A-Za-z0-9]{12,13}$/;

/** Returns the name of a Lambda function without the end that its deployment has generated. */
export function withoutGeneratedEnd(name: string): string {
  return name.replace(GENERATED_END, '');
}
