"""A worker: it opens no port, and confirms new orders until it is stopped."""

import os
import signal

import psycopg

CURRENCY = os.environ["CURRENCY"]
STOP = {signal.SIGTERM, signal.SIGINT}

signal.pthread_sigmask(signal.SIG_BLOCK, STOP)
print(f"mailer starts in {CURRENCY}")
with psycopg.connect(autocommit=True) as database:
    while not signal.sigtimedwait(STOP, 0.2):
        database.execute(
            "update orders set mailed_by = current_user, mailed_in = %s where mailed_by is null",
            [CURRENCY],
        )
print("mailer ends")
