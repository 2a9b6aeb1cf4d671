"""An API that knows nothing of Muster. It reads its settings from the environment, once."""
import json
import math
import os

CURRENCY = os.environ['CURRENCY']
PAGE_SIZE = int(os.environ['PAGE_SIZE'])
ITEMS = 100

print(f'a page has {PAGE_SIZE} items', flush=True)


def app(environ, start_response):
    answer = {'currency': CURRENCY, 'pageSize': PAGE_SIZE}
    if environ['PATH_INFO'] == '/items':
        try:
            answer['pages'] = math.ceil(ITEMS / PAGE_SIZE)
        except ZeroDivisionError:
            # A framework would answer so for any exception.
            start_response('500 Internal Server Error', [('Content-Length', '0')])
            return []

    body = f'{json.dumps(answer)}\n'.encode()
    start_response('200 OK', [('Content-Type', 'application/json'), ('Content-Length', str(len(body)))])
    return [body]
