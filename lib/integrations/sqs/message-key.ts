/**
 * Builds a message's idempotency key, `<name>/<id>`. The table stores it, so its format must never
 * change.
 *
 * If a part of an id is missing, as in `acme/undefined`, all messages of that tenant share one key,
 * and equal orders are deleted as duplicates. A list, such as `['acme', undefined]`, shows for certain
 * that a part is missing. A string can only be judged by its shape, and these rules keep correct ids
 * from being refused for theirs:
 *
 * | id | verdict |
 * |---|---|
 * | `acme/undefined`, `acme/null`, `acme/` | refused |
 * | `q7ZkLmXw0LrT8bAa91c/`, `https://example.com/posts/7/` | accepted: base64, and a URL |
 * | `exports/null.csv` | accepted only if the body has `null.csv`, so that the sender has written it |
 * | `invoices/undefined.pdf`, `invoice-undefined.pdf` | refused even then, because the sender's own id was missing |
 */
import { isKeyPart } from '../../core/runtime/idempotency-key.ts';
import { NAME_BYTES_MAX } from '../../core/table/schema.ts';
import { describeValue } from '../../core/util/errors.ts';
import { lacksId } from '../../core/util/key-shapes.ts';
import { ID_ATTRIBUTE, refuseMessage } from '../../core/util/sqs.ts';

/** As in `acme/`, which is the result of `['acme', undefined].join('/')`. */
const ONLY_FIRST_PART = /^[^/:#|]*[/:#|]$/;
/** A base64 id without padding. One in 64 of those ends with a slash, although it is complete. */
const BASE64 = /^(?=.*[A-Z])([A-Za-z\d+/]{4}){3,}$/;
/**
 * A file's name in a path, such as `null.csv`. `.null` and `.NaN` don't count as extensions, nor
 * does `.undefined`, which is too long.
 */
const FILE_NAME = /[^/:#|]+\.(?!null|NaN)[A-Za-z\d]{1,8}\b/g;
/** As in `undefined.pdf`, and `[object Object].pdf`. */
const MISSING_BEFORE_EXTENSION = /(undefined|Object])\./;

/**
 * @param id what the option `id` has returned
 * @throws `message-invalid`
 */
export function buildKey(name: string, id: unknown, body: string): string {
  const isList = Array.isArray(id) && id.length > 0;
  const parts: unknown[] = isList ? id : [id];
  const wrong = parts.findIndex((part) => !isKeyPart(part));
  if (wrong >= 0) {
    throw refuseMessage(
      `${isList ? `part ${wrong + 1} of ` : ''}its id is ${describeValue(parts[wrong])}. Return a ` +
        'string, a safe integer, or a list of them from the option `id`, or send the message ' +
        `attribute '${ID_ATTRIBUTE}', which SNS passes on only with raw delivery`,
    );
  }
  const key = `${name}/${isList ? JSON.stringify(id) : id}`;
  // Check the length first, because the patterns of `seemsIncomplete` take quadratic time: 7
  // seconds for 60,000 letters.
  if (Buffer.byteLength(key) > NAME_BYTES_MAX) {
    throw refuseMessage(`its key has over ${NAME_BYTES_MAX} bytes. Return a hash of a long id`);
  }
  if (!isList && seemsIncomplete(name, `${id}`, body)) {
    throw refuseMessage(
      `its id, ${describeValue(id)}, seems to lack a part. Return the parts from the option \`id\` ` +
        'as a list, such as [tenant, id], or [id] if it has only one',
    );
  }
  return key;
}

/** True if the table at the top of this file refuses a string id. */
function seemsIncomplete(name: string, id: string, body: string): boolean {
  if (ONLY_FIRST_PART.test(id) && !BASE64.test(id)) return true;
  if (!lacksId(`${name}/${id}`)) return false;
  // The suspect word may be part of a real file's name. Replace each name that the body contains
  // with a harmless word, and judge the id again.
  const withoutSentNames = id.replace(FILE_NAME, (file) => {
    // An event of S3 has the name in the encoding of a form, as in `undefined+behavior.pdf`.
    const isSent =
      body.includes(file) || body.includes(`${new URLSearchParams({ '': file })}`.slice(1));
    return isSent && !MISSING_BEFORE_EXTENSION.test(file) ? 'file' : file;
  });
  return lacksId(`${name}/${withoutSentNames}`);
}
