import { ERRORS } from '@muster/contract';
import type {
  DeleteRangeResult,
  EtcdPutResult,
  EtcdTxnResult,
  Event,
  KeyValue,
  RangeResult,
  ResponseHeader,
  ResponseOp,
  WatchResponse,
  WithHeader,
} from '@muster/kv';
import { type GoValue, goQuote, hexEscaped, omitEmpty } from './go-text.ts';
import { headerFields, headerJson, responseMessage } from './header.ts';
import type { MessageView, OutputParts, PrintView, SimpleStyle } from './printer.ts';

type GetStyle = { readonly valueOnly: boolean; readonly countOnly: boolean };

/** The result of a call that can also be an operation of a transaction. */
type OperationView = Required<Pick<PrintView, 'simple' | 'fields' | 'message'>>;

export function putView({ header, prevKv }: WithHeader<EtcdPutResult>): OperationView {
  return {
    simple: (style) => ['OK\n', ...(prevKv ? pairLines(prevKv, style) : [])],
    fields: () => [headerFields(header), ...(prevKv ? [kvFields('Prev', prevKv)] : [])],
    message: () => responseMessage('PutResponse', header, { prev_kv: prevKv && kvJson(prevKv) }),
  };
}

export function getView(
  { header, kvs, more, count }: WithHeader<RangeResult>,
  get?: GetStyle,
): OperationView {
  const showValue = (kv: KeyValue, style: SimpleStyle) => [shown(kv.value, style), '\n'];
  const show = get?.valueOnly ? showValue : pairLines;
  const countLine = `"Count" : ${count}\n`;
  return {
    simple: (style) => (get?.countOnly ? [] : kvs.flatMap((kv) => show(kv, style))),
    fields: () =>
      get?.countOnly
        ? [countLine]
        : [headerFields(header), ...kvs.map((kv) => kvFields('', kv)), `"More" : ${more}\n`, countLine],
    message: () => responseMessage('RangeResponse', header, { kvs: kvs.map(kvJson), more, count }),
  };
}

export function deleteView({ header, deleted, prevKvs }: WithHeader<DeleteRangeResult>): OperationView {
  return {
    simple: (style) => [`${deleted}\n`, ...prevKvs.flatMap((kv) => pairLines(kv, style))],
    fields: () => [
      headerFields(header),
      `"Deleted" : ${deleted}\n`,
      ...prevKvs.map((kv) => kvFields('Prev', kv)),
    ],
    message: () => responseMessage('DeleteRangeResponse', header, { deleted, prev_kvs: prevKvs.map(kvJson) }),
  };
}

export function txnView({ header, succeeded, responses }: WithHeader<EtcdTxnResult>): OperationView {
  const operations = responses.map(operationView);
  // Go prints a oneof as a field with its name, which contains a field named after the chosen case.
  const toOneof = ({ name, fields }: MessageView) => ({
    Response: { [`Response${name.replace(/Response$/, '')}`]: fields },
  });
  return {
    simple: (style) => [
      succeeded ? 'SUCCESS\n' : 'FAILURE\n',
      ...operations.flatMap((operation) => ['\n', ...operation.simple(style)]),
    ],
    fields: () => [
      headerFields(header),
      `"Succeeded" : ${succeeded}\n`,
      ...operations.flatMap((operation) => operation.fields()),
    ],
    message: () =>
      responseMessage('TxnResponse', header, {
        succeeded,
        responses: operations.map((operation) => toOneof(operation.message())),
      }),
  };
}

function operationView(op: ResponseOp): OperationView {
  if (op.type === 'put') return putView(withHeader(op.put));
  if (op.type === 'deleteRange') return deleteView(withHeader(op.deleteRange));
  return op.type === 'range' ? getView(withHeader(op.range)) : txnView(withHeader(op.txn));
}

/** Headers inside a transaction carry nothing but the revision. */
function withHeader<T extends { readonly revision: number }>(result: T): WithHeader<T> {
  return { ...result, header: { clusterId: 0n, memberId: 0n, revision: result.revision, raftTerm: 0 } };
}

/** One watch response. Without events it is a progress notification. */
export function watchView(header: ResponseHeader, events: readonly Event[]): PrintView {
  return {
    simple: (style) =>
      events.length === 0
        ? [`progress notify: ${header.revision ?? 0}\n`]
        : events.flatMap((event) => [
            `${event.type === 'put' ? 'PUT' : 'DELETE'}\n`,
            ...(event.prevKv ? pairLines(event.prevKv, style) : []),
            ...pairLines(event.kv, style),
          ]),
    fields: () => [headerFields(header), ...events.map(eventFieldLines)],
    json: () => ({
      Header: headerJson(header) ?? {},
      Events: events.map(eventFields),
      CompactRevision: 0,
      Canceled: false,
      Created: false,
    }),
    message: () => responseMessage('WatchResponse', header, { events: events.map(eventFields) }),
  };
}

export function canceledWatchText(response: Extract<WatchResponse, { type: 'canceled' }>): string {
  return response.compactRevision > 0 ? ERRORS.COMPACTED.text : response.reason;
}

function pairLines(kv: KeyValue, style: SimpleStyle): OutputParts {
  return [shown(kv.key, style), '\n', shown(kv.value, style), '\n'];
}

function shown(bytes: Uint8Array, style: SimpleStyle): string | Uint8Array {
  return style.hex ? hexEscaped(bytes) : bytes;
}

function eventFieldLines(event: Event): string {
  const prev = event.prevKv ? kvFields('Prev', event.prevKv) : '';
  return `"Type" : ${event.type === 'put' ? 'PUT' : 'DELETE'}\n${prev}${kvFields('', event.kv)}`;
}

function kvFields(prefix: string, kv: KeyValue): string {
  return (
    `"${prefix}Key" : ${goQuote(kv.key)}\n"${prefix}CreateRevision" : ${kv.createRevision}\n` +
    `"${prefix}ModRevision" : ${kv.modRevision}\n"${prefix}Version" : ${kv.version}\n` +
    `"${prefix}Value" : ${goQuote(kv.value)}\n"${prefix}Lease" : ${kv.lease}\n`
  );
}

function kvJson(kv: KeyValue): GoValue {
  return omitEmpty({
    key: kv.key,
    create_revision: kv.createRevision,
    mod_revision: kv.modRevision,
    version: kv.version,
    value: kv.value,
    lease: kv.lease,
  });
}

function eventFields(event: Event): GoValue {
  return omitEmpty({
    type: event.type === 'delete' ? 1 : 0,
    kv: kvJson(event.kv),
    prev_kv: event.prevKv && kvJson(event.prevKv),
  });
}
